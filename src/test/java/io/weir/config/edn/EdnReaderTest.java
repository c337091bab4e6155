package io.weir.config.edn;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Heap;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class EdnReaderTest {

    @Test
    void the_edn_reader_records_the_line_on_which_each_value_starts() {
        String text = """
                ;; a comment
                {:a 1 ; another
                 :b [true

                     "two
                lines" 2.5]
                 #_ {:c
                 4}
                 :d {:e nil}}""";
        for (String lineEnd : List.of("\n", "\r\n", "\r")) {
            Edn.Table table = (Edn.Table) EdnReader.read(text.replace("\n", lineEnd), Heap.MAX_VALUES);
            assertThat(table.line()).isEqualTo(2);
            assertThat(table.entries())
                    .extracting(entry -> entry.value().line())
                    .containsExactly(2, 3, 9);
            Edn.Vector vector = (Edn.Vector) table.entries().get(1).value();
            assertThat(vector.items()).extracting(Edn::line).containsExactly(3, 5, 6);
        }
    }

    @Test
    void the_edn_reader_treats_commas_as_whitespace_and_keeps_duplicate_keys() {
        assertThat(EdnReader.read("{:a,1,,:a 2}", Heap.MAX_VALUES))
                .isEqualTo(new Edn.Table(
                        List.of(
                                new Edn.Entry(new Edn.Word("a", 1), new Edn.Int(1, 1)),
                                new Edn.Entry(new Edn.Word("a", 1), new Edn.Int(2, 1))),
                        1));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                ":a", ":dns-refresh", ":prefix-v4", ":a/b", ":a.b", "7", "8080", "999999999999999999",
                        "9223372036854775807",
                "9223372036854775808", "80N", "1.5", "1e3", "\"\"", "\"a b]\"", "\"a\\\"b\"", "\"a\tb\"", "\"π\""
            })
    void a_token_can_be_followed_by_any_separator(String token) {
        Edn expected = EdnReader.read(token, 100);
        for (String separator : List.of("", " ", "\n", "\r", "\t", ",", ";\n")) {
            assertThat(EdnReader.read("[" + token + separator + "]", 100))
                    .isEqualTo(new Edn.Vector(List.of(expected), 1));
        }
    }

    @Test
    void strings_and_keywords_of_any_length_are_read_in_full() {
        for (int length = 1; length < 300; length++) {
            String word = "a".repeat(length);
            assertThat(EdnReader.read("[:" + word + " \"" + word + "\"]", 100))
                    .isEqualTo(new Edn.Vector(List.of(new Edn.Word(word, 1), new Edn.Text(word, 1)), 1));
        }
    }

    @Test
    void control_characters_are_escaped_in_the_error_message_about_a_missing_quote() {
        assertThatThrownBy(() -> EdnReader.read("{:name \"web :address \"\177th0\"}", 100))
                .hasMessage("a quote is missing before \\u007fth0");
    }
}
