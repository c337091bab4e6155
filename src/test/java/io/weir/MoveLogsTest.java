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
    private Path stateDirectory;

    @TempDir
    private Path logs;

    private Path oldLogs;

    @BeforeEach
    void setUp() {
        oldLogs = stateDirectory.resolve("logs");
    }

    private void runScript() throws Exception {
        ProcessBuilder script = new ProcessBuilder("packaging/move-logs").inheritIO();
        script.environment().put("STATE_DIRECTORY", stateDirectory.toString());
        script.environment().put("LOGS_DIRECTORY", logs.toString());
        assertThat(script.start().waitFor()).isZero();
    }

    @Test
    void moving_the_logs_overwrites_no_file_and_keeps_the_old_path_readable() throws Exception {
        Files.createDirectory(oldLogs);
        Files.writeString(oldLogs.resolve("access.log"), "today");
        Files.writeString(oldLogs.resolve("access.log.1"), "yesterday");
        Files.writeString(logs.resolve("access.log.1"), "another");
        runScript();
        runScript();
        assertThat(oldLogs.resolve("access.log")).hasContent("today");
        assertThat(logs.resolve("access.log")).hasContent("today");
        assertThat(logs.resolve("access.log.1")).hasContent("another");
        assertThat(logs.resolve("access.log.1.earlier")).hasContent("yesterday");
    }

    @Test
    void an_existing_symlink_at_the_old_log_path_is_kept(@TempDir Path linkTarget) throws Exception {
        Files.createSymbolicLink(oldLogs, linkTarget);
        runScript();
        assertThat(Files.readSymbolicLink(oldLogs)).isEqualTo(linkTarget);
    }
}
