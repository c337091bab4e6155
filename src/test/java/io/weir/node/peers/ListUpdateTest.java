// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.StoredList;
import io.weir.model.Cidr;
import io.weir.model.Prefixes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ListUpdateTest {

    private static final long OLDER_THAN_FILE = 1;
    private static final long NEWER_THAN_FILE = Long.MAX_VALUE;

    @TempDir
    Path directory;

    /**
     * Makes node "lb-1" reload an access list file. The cluster already has a stored copy of the list.
     *
     * @param node the node that stored the copy
     * @param storedAt when the copy was stored
     */
    private ListUpdate reload(Path file, String node, long storedAt) {
        Prefixes active = Prefixes.of(List.of(Cidr.parse("10.0.0.0/8")), file);
        String text = StoredList.embed("", List.of(StoredList.of(active, node, storedAt)));
        return ListUpdate.read(text, Map.of(file, active), Optional.of(directory), "lb-1");
    }

    @Test
    void a_reload_ignores_an_access_list_file_if_a_peer_has_loaded_a_newer_version() throws IOException {
        Path file = Files.writeString(directory.resolve("list"), "192.0.2.1\n");

        assertThat(reload(file, "lb-1", NEWER_THAN_FILE).summary()).isEqualTo(file + " has 1 prefix");
        assertThat(reload(file, "lb-2", OLDER_THAN_FILE).changed()).containsOnlyKeys(file);
        assertThat(reload(file, "lb-2", NEWER_THAN_FILE).changed()).isEmpty();
        assertThat(reload(file, "lb-2", NEWER_THAN_FILE).warnings())
                .singleElement()
                .asString()
                .contains("lb-2 has loaded a newer one");
    }

    @Test
    void a_reload_keeps_the_stored_access_list_if_its_file_is_missing() {
        Path file = directory.resolve("missing");

        assertThat(reload(file, "lb-2", OLDER_THAN_FILE)).isEqualTo(new ListUpdate(Map.of(), List.of()));
        assertThat(reload(file, "lb-1", OLDER_THAN_FILE))
                .isEqualTo(
                        new ListUpdate(Map.of(), List.of(file + " does not exist, so the stored list stays active")));
    }

    @Test
    void an_access_list_with_an_invalid_line_is_refused() throws IOException {
        Path file = Files.writeString(directory.resolve("list"), "<html>\n");

        assertThatThrownBy(() -> reload(file, "lb-2", OLDER_THAN_FILE))
                .hasMessageContaining("line 1 is not a valid prefix");
    }

    @Test
    void an_access_list_is_not_read_if_its_file_is_outside_the_list_directory(@TempDir Path other) throws IOException {
        Path file = Files.writeString(other.resolve("list"), "192.0.2.1\n");

        assertThat(reload(file, "lb-1", OLDER_THAN_FILE).changed()).isEmpty();
    }
}
