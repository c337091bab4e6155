package io.weir.cli.demo;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cli.CommandFailure;
import io.weir.linux.files.LockFile;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DemoLockTest {

    @TempDir
    private Path directory;

    @Test
    void one_demo_runs_at_a_time() throws IOException {
        LockFile file = new LockFile(directory.resolve("run/demos.lock"), directory.resolve("run/demo.lock"));
        Demo.acquire(file).close();
        try (LockFile.HeldLock _ = Demo.acquire(file)) {
            assertThatThrownBy(() -> Demo.acquire(file))
                    .isInstanceOf(CommandFailure.class)
                    .hasMessage("another demo is running: wait until it ends");
        }
    }
}
