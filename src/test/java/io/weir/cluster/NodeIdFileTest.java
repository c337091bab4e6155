package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.NodeId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodeIdFileTest {

    @TempDir
    Path directory;

    @Test
    void a_node_id_is_generated_once_and_then_reused() throws IOException {
        Path file = directory.resolve("not/there/yet/node-id");
        NodeId first = NodeIdFile.of(file);
        assertThat(NodeIdFile.of(file)).isEqualTo(first);
        assertThat(NodeIdFile.of(directory.resolve("other"))).isNotEqualTo(first);
        try (var files = Files.list(file.getParent())) {
            assertThat(files).containsExactly(file);
        }
    }

    @Test
    void a_node_id_file_with_invalid_content_is_refused_and_left_unchanged() throws IOException {
        Path file = Files.writeString(directory.resolve("node-id"), "not a name\n");
        assertThatThrownBy(() -> NodeIdFile.of(file))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageStartingWith(file.toString());
        assertThat(file).hasContent("not a name\n");
    }

    @Test
    void the_error_suggests_configuring_a_node_id_if_the_id_file_is_unwritable() throws IOException {
        Path file = Files.writeString(directory.resolve("file"), "").resolve("node-id");
        assertThatThrownBy(() -> NodeIdFile.of(file)).hasMessageContainingAll(file.toString(), "write a :node-id");
    }
}
