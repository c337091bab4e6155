package io.weir.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.files.OwnFiles;
import io.weir.node.host.RuntimeFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

@LabTest
class LeftoversTest {

    private static final String PREFIX = "weirleft";
    private static final Path TEMP_DIR = Path.of(System.getProperty("java.io.tmpdir"));
    private static final long TIMEOUT_SECONDS = 30;

    @Test
    void the_cleanup_removes_only_the_resources_of_dead_processes() throws Exception {
        Process owner = new ProcessBuilder("sleep", "600").start();
        String deadName = PREFIX + "-" + owner.pid();
        String liveName = Leftovers.ownName(PREFIX);
        try {
            createResources(deadName);
            createResources(liveName);
            Process namespaceProcess =
                    new ProcessBuilder("nsenter", "--net=" + namespace(deadName), "sleep", "600").start();
            awaitProcessInNamespace(deadName);

            owner.destroyForcibly().waitFor();
            Leftovers.removeOrphans(PREFIX);

            assertThat(namespaceProcess.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS))
                    .isTrue();
            assertThat(resourcePaths(deadName)).noneMatch(Files::exists);
            assertThat(resourcePaths(liveName)).allMatch(Files::exists);
        } finally {
            owner.destroyForcibly();
            Leftovers.remove(deadName);
            Leftovers.remove(liveName);
        }
        assertThat(resourcePaths(liveName)).noneMatch(Files::exists);
    }

    private static Path namespace(String name) {
        return Path.of("/run/netns", name + "-host");
    }

    private static List<Path> resourcePaths(String name) {
        Path pins = Path.of("/sys/fs/bpf", name);
        return List.of(namespace(name), pins, RuntimeFile.HEALTH.path(pins), TEMP_DIR.resolve(name + "-file"));
    }

    private static void createResources(String name) throws IOException {
        Run.command("ip", "netns", "add", name + "-host");
        Files.createDirectories(Path.of("/sys/fs/bpf", name, "maps"));
        OwnFiles.replace(RuntimeFile.HEALTH.path(Path.of("/sys/fs/bpf", name)), "left", OwnFiles.FOR_ALL);
        Files.writeString(TEMP_DIR.resolve(name + "-file"), "left");
    }

    private static void awaitProcessInNamespace(String name) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (Run.command("ip", "netns", "pids", name + "-host").isBlank()) {
            assertThat(System.nanoTime())
                    .as("timed out waiting for a process in the namespace")
                    .isLessThan(deadline);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
    }
}
