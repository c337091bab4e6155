// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.files.LineFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RuntimeFileTest {

    @TempDir
    Path directory;

    @ParameterizedTest
    @CsvSource({
        "READY, ready/sys%2ffs%2fbpf%2fweir",
        "VIPS, vips/sys%2ffs%2fbpf%2fweir",
        "ROLES, vips-3806372604",
        "HELD_VIPS, held-3806372604",
        "CONFIG_PROBLEMS, config-3806372604",
        "HEALTH, health-e2e0a2fc",
        "RUNNING_REVISION, running-e2e0a2fc",
        "STANDBY, standby-e2e0a2fc",
        "RELOAD, reload-3806372604",
    })
    void runtime_file_names_are_unchanged_from_released_versions(RuntimeFile file, String name) {
        assertThat(file.path(Path.of("/sys/fs/bpf/weir"))).isEqualTo(Path.of("/run/weir", name));
    }

    @Test
    void a_runtime_file_is_rewritten_only_if_its_content_changes() throws IOException {
        LineFile file = RuntimeFile.VIPS.at(directory.resolve("vips"));
        file.update(List.of(), "");
        assertThat(file.path()).doesNotExist();

        file.update(List.of("one", "two"), "");
        Object inode = Files.getAttribute(file.path(), "unix:ino");
        file.update(List.of("one", "two"), "");
        assertThat(Files.getAttribute(file.path(), "unix:ino")).isEqualTo(inode);
        assertThat(Files.readString(file.path())).isEqualTo("one\ntwo\n");

        file.update(List.of(), "");
        assertThat(file.path()).isEmptyFile();
    }

    @Test
    void a_failed_write_of_a_runtime_file_returns_false_and_is_retried() throws IOException {
        Path parent = Files.createFile(directory.resolve("parent"));
        LineFile file = RuntimeFile.VIPS.at(parent.resolve("vips"));
        assertThat(file.update(List.of("one"), "this test sees a failure")).isFalse();

        Files.delete(parent);
        assertThat(file.update(List.of("one"), "")).isTrue();
        assertThat(file.lines()).containsExactly("one");
    }
}
