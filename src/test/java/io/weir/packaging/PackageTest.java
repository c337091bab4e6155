package io.weir.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the Debian package on a separate system that boots with systemd. It takes several minutes. */
@Tag("lab")
@Tag("slow")
class PackageTest {

    private static final String DEBIAN_ROOT_SCRIPT =
            ". src/test/machines/machines.sh; debian_root bookworm \"$PWD/target/machines/bookworm\"";

    @TempDir
    private Path directory;

    @Test
    // The test takes eight minutes when it runs alongside other tests. The timeout only catches a hang.
    @Timeout(value = 15, unit = TimeUnit.MINUTES)
    void the_package_works_from_installation_to_purge_on_a_fresh_debian_system() throws Exception {
        // Prepare the Debian root file system and build the package in parallel. Each of them uses only one CPU.
        try (ExecutorService executor = Executors.newSingleThreadExecutor()) {
            Future<String> debianRoot = executor.submit(() -> run("bash", "-ec", DEBIAN_ROOT_SCRIPT));
            assertThat(run("./weir", "package", "--format", "deb")).contains("MiB");
            debianRoot.get();
        }
        File[] packages = new File("target").listFiles((_, name) -> name.matches("weir_.*\\.deb"));
        assertThat(packages).hasSize(1);
        assertThat(packages[0].length()).isLessThan(60L << 20);
        assertThat(run("src/test/machines/package.sh", packages[0].toString()))
                .contains("purged: nothing is left\n")
                .endsWith("which starts once it is unmasked\n");
    }

    /** Runs a command that must succeed, and returns its output. */
    private String run(String... command) throws IOException, InterruptedException {
        Path outputFile = Files.createTempFile(directory, "output", "");
        // Send the output to a file. A leftover child process could keep a pipe open, and reading it would never end.
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(outputFile.toFile())
                .start();
        assertThat(process.waitFor())
                .as(() -> String.join(" ", command) + "\n" + read(outputFile))
                .isZero();
        return Files.readString(outputFile);
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            return e.toString();
        }
    }
}
