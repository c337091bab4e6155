package io.weir.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.bpf.BpfMap;
import io.weir.linux.files.OwnFiles;
import io.weir.node.host.RuntimeFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@LabTest
class LeftoversTest {

    private static final String PREFIX = "weirleft";
    private static final Path TEMP_DIR = Path.of(System.getProperty("java.io.tmpdir"));
    private static final long TIMEOUT_SECONDS = 30;
    private static final int PARALLEL_CLEANUPS = 4;

    /** Enough directories that the parallel cleanups overlap. */
    private static final int DIRECTORIES = 2_000;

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

    /** Labs start in parallel, and each of them first removes the leftovers of an interrupted test run. */
    @Test
    void parallel_cleanups_of_the_same_leftovers_all_succeed() throws Exception {
        Process owner = new ProcessBuilder("true").start();
        owner.waitFor();
        String deadName = PREFIX + "-" + owner.pid();
        Path files = TEMP_DIR.resolve(deadName + "-files");
        createResources(deadName);
        for (int i = 0; i < DIRECTORIES; i++) {
            Files.createDirectories(files.resolve("node" + i, "run"));
        }
        Callable<Object> cleanup = Executors.callable(() -> Leftovers.removeOrphans(PREFIX));

        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            assertThat(threads.invokeAll(Collections.nCopies(PARALLEL_CLEANUPS, cleanup)))
                    .allSatisfy(Future::get);
            assertThat(files).doesNotExist();
            assertThat(resourcePaths(deadName)).noneMatch(Files::exists);
        } finally {
            Leftovers.remove(deadName);
        }
    }

    @Test
    void the_cleanup_removes_a_symbolic_link_but_not_its_target(@TempDir Path target) throws IOException {
        String name = Leftovers.ownName(PREFIX);
        Path kept = Files.writeString(target.resolve("kept"), "kept");
        Path files = Files.createDirectory(TEMP_DIR.resolve(name + "-files"));
        Files.createSymbolicLink(files.resolve("link"), target);

        Leftovers.remove(name);

        assertThat(files).doesNotExist();
        assertThat(kept).exists();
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
        Path maps = Files.createDirectories(Path.of("/sys/fs/bpf", name, "maps"));
        try (BpfMap map = BpfMap.array("left", Integer.BYTES, 1, 0)) {
            map.pin(maps.resolve("left"));
        }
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
