package io.weir.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.Program;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("lab")
class DemoLabTest {

    @Test
    void the_demo_passes_its_checks_and_cleans_up() throws Exception {
        try (Program demo = startDemo()) {
            assertThat(demo.exitCode()).as(demo.output()).isZero();
            assertThat(demo.output()).contains("All checks passed");
        }
        assertCleanedUp();
    }

    @Test
    @Tag("slow")
    void a_demo_that_is_interrupted_leaves_nothing_behind() throws Exception {
        try (Program demo = startDemo()) {
            demo.awaitOutput("weir is running (PID").signal("INT");
            demo.exitCode();
        }
        assertCleanedUp();
    }

    /** Starts the demo, retrying while another demo runs on this machine. */
    private static Program startDemo() throws Exception {
        long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(5);
        while (true) {
            Program demo = Program.start(List.of(), "demo").awaitOutput("\n");
            if (!demo.output().contains("another demo is running") || System.nanoTime() > deadlineNanos) {
                return demo;
            }
            demo.close();
        }
    }

    private static void assertCleanedUp() throws Exception {
        assertThat(Path.of("/sys/fs/bpf/weir-demo")).doesNotExist();
        try (var namespaces = Files.list(Path.of("/run/netns"))) {
            assertThat(namespaces.map(path -> path.getFileName().toString()))
                    .noneMatch(name -> name.startsWith("weir-demo"));
        }
    }
}
