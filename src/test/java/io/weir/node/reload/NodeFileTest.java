// SPDX-License-Identifier: Apache-2.0
package io.weir.node.reload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.StoredList;
import io.weir.model.Cidr;
import io.weir.model.Prefixes;
import io.weir.node.peers.StoredClientLists;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how a node loads its allow and deny lists when configuration revisions are disabled. */
class NodeFileTest {

    @TempDir
    Path directory;

    private Path listFile;
    private Path configFile;
    private StoredClientLists storedLists;

    @BeforeEach
    void writeConfig() throws IOException {
        listFile = directory.resolve("blocked.txt");
        storedLists = new StoredClientLists(directory.resolve("lists"));
        configFile = Files.writeString(
                directory.resolve("weir.edn"),
                "{:proxies [{:name \"web\" :listen {:port 80} :default-target \"10.0.0.1:80\" :deny {:file \""
                        + listFile + "\"}}]}");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            192.0.2.9 | 192.0.2.9 | ''
            ''        | 192.0.2.1 | is empty
            <html>    | 192.0.2.1 | line 1 is not a valid prefix
                      | 192.0.2.1 | it does not exist
            """)
    void startup_falls_back_to_the_cached_access_list_if_the_list_file_is_invalid(
            String content, String denied, String expectedWarning) throws IOException {
        storedLists.write(List.of(Prefixes.of(List.of(Cidr.parse("192.0.2.1")), listFile)));
        if (content != null) {
            Files.writeString(listFile, content);
        }

        NodeFile nodeFile = NodeFile.atStart(configFile, _ -> storedLists);

        assertThat(StoredList.usedBy(nodeFile.content().desired()).get(listFile).all())
                .containsExactly(Cidr.parse(denied));
        assertThat(nodeFile.listWarnings())
                .hasSize(expectedWarning.isEmpty() ? 0 : 1)
                .allMatch(line -> line.contains(expectedWarning));
    }

    @Test
    void startup_fails_if_an_access_list_is_invalid_and_has_no_cached_copy() throws IOException {
        Files.writeString(listFile, "<html>");

        assertThatThrownBy(() -> NodeFile.atStart(configFile, _ -> storedLists))
                .hasMessageContaining("line 1 is not a valid prefix");
    }
}
