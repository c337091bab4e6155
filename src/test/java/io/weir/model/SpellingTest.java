package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SpellingTest {

    @ParameterizedTest
    @CsvSource({
        "port, port, 0",
        "prot, port, 1",
        "prt, port, 1",
        "ports, port, 1",
        "pork, port, 1",
        "'', port, 4",
        "kitten, sitting, 3"
    })
    void swapping_two_adjacent_letters_counts_as_one_edit(String from, String to, int edits) {
        assertThat(Spelling.distance(from, to)).isEqualTo(edits);
        assertThat(Spelling.distance(to, from)).isEqualTo(edits);
    }

    @ParameterizedTest
    @CsvSource({
        "prot, port",
        "protocol, protocols",
        "timeout, connection-timeout-sec",
        "PORT, port",
        "zzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzz, port"
    })
    void the_intended_key_is_suggested_for_a_typo(String typo, String suggestion) {
        assertThat(Spelling.nearest(typo, List.of("port", "protocols", "connection-timeout-sec")))
                .isEqualTo(suggestion);
    }
}
