// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Cidr;
import io.weir.model.Prefixes;
import io.weir.model.Settings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StoredListTest {

    private static final Path FILE = Path.of("/nowhere/our staff.txt");
    private static final String TEXT =
            "{:proxies [{:name \"web\" :listen {:port 80} :default-target \"10.0.0.1:80\" :allow {:file \"" + FILE
                    + "\"}}]}\n";
    private static final Prefixes LIST = Prefixes.of(
            Stream.of("0.0.0.0/0", "10.128.0.0/9", "192.0.2.1", "::/0", "2001:db8::/33", "2001:db8::1")
                    .map(Cidr::parse)
                    .toList(),
            FILE);

    /** An access list in version 1 of the storage format. All future Weir releases must be able to read it. */
    private static final String FORMAT_1 =
            ";; weir-list 1 /nowhere/our+staff.txt lb+1 1790000000000 67e011345b138b01 AAkKgCDAAAIBIUIgAQ24AKEgAQ24AAAAAAAAAAAAAAAB\n";

    private static List<Cidr> allowedPrefixes(String text) {
        return StoredList.usedBy(SharedText.read(text, "revision 2", Settings.DEFAULT, Optional.empty(), Map.of())
                        .desired())
                .get(FILE)
                .all();
    }

    @Test
    void an_embedded_access_list_is_readable_without_its_original_file() {
        assertThat(StoredList.embed(TEXT, List.of(StoredList.of(LIST, "lb 1", 1_790_000_000_000L))))
                .isEqualTo(TEXT + FORMAT_1);
        assertThat(allowedPrefixes(TEXT + FORMAT_1)).isEqualTo(LIST.all());
        assertThat(StoredList.strip(TEXT + FORMAT_1)).isEqualTo(TEXT);
    }

    @Test
    void an_embedded_access_list_may_precede_the_configuration_text() {
        assertThat(allowedPrefixes(FORMAT_1 + TEXT)).isEqualTo(LIST.all());
    }

    @Test
    void embedded_access_lists_are_found_even_if_the_configuration_text_is_indented() {
        assertThat(allowedPrefixes((TEXT + FORMAT_1).indent(2))).isEqualTo(LIST.all());
    }

    /** A shared configuration may refer only to files in the node's configuration directory. */
    @ParameterizedTest
    @ValueSource(strings = {"/./", "/other/../"})
    void a_shared_configuration_cannot_read_forbidden_files_through_path_traversal(
            String traversal, @TempDir Path otherDirectory) throws IOException {
        Files.writeString(otherDirectory.resolve("list"), "203.0.113.7\n");
        // The access list's path is outside the configuration directory. It must be refused even though the
        // configuration embeds a copy of the list (FORMAT_1).
        String text = (TEXT + FORMAT_1).replaceAll("/nowhere/our.staff.txt", otherDirectory + traversal + "list");

        assertThatThrownBy(() -> SharedText.read(text, "revision 2", Settings.DEFAULT, Optional.empty(), Map.of()))
                .hasMessageContaining("a revision can name only files in the directory of the node's own file");
    }

    @Test
    void an_empty_access_list_is_stored() {
        assertThat(allowedPrefixes(StoredList.embed(TEXT, List.of(StoredList.of(Prefixes.of(List.of(), FILE))))))
                .isEmpty();
    }

    @Test
    void an_embedded_list_that_is_damaged_or_has_a_newer_format_is_refused() {
        for (String line : List.of(
                FORMAT_1.substring(0, FORMAT_1.length() - 9),
                FORMAT_1.substring(0, 30),
                FORMAT_1.replace(" AAkK", " AAkL"),
                FORMAT_1.replace("weir-list 1", "weir-list 2"))) {
            assertThatThrownBy(() -> allowedPrefixes(TEXT + line))
                    .isInstanceOf(ConfigException.class)
                    .hasMessageContaining("is damaged");
        }
    }
}
