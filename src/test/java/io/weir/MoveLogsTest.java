package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests packaging/move-logs, which moves access logs to /var/log/weir and leaves a symlink at the old path. */
class MoveLogsTest {

    @TempDir
    private Path state;

    @TempDir
    private Path logs;

    private Path former;

    @BeforeEach
    void name() {
        former = state.resolve("logs");
    }

    private void start() throws Exception {
        ProcessBuilder script = new ProcessBuilder("packaging/move-logs").inheritIO();
        script.environment().put("STATE_DIRECTORY", state.toString());
        script.environment().put("LOGS_DIRECTORY", logs.toString());
        assertThat(script.start().waitFor()).isZero();
    }

    @Test
    void moving_the_logs_overwrites_no_file_and_keeps_the_old_path_readable() throws Exception {
        Files.createDirectory(former);
        Files.writeString(former.resolve("access.log"), "today");
        Files.writeString(former.resolve("access.log.1"), "yesterday");
        Files.writeString(logs.resolve("access.log.1"), "another");
        start();
        start();
        assertThat(former.resolve("access.log")).hasContent("today");
        assertThat(logs.resolve("access.log")).hasContent("today");
        assertThat(logs.resolve("access.log.1")).hasContent("another");
        assertThat(logs.resolve("access.log.1.earlier")).hasContent("yesterday");
    }

    @Test
    void an_existing_symlink_at_the_old_log_path_is_kept(@TempDir Path elsewhere) throws Exception {
        Files.createSymbolicLink(former, elsewhere);
        start();
        assertThat(Files.readSymbolicLink(former)).isEqualTo(elsewhere);
    }
}
