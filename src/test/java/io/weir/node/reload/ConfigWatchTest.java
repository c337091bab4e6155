package io.weir.node.reload;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfigWatchTest {

    @TempDir
    private Path directory;

    private final BlockingQueue<String> reportedContents = new LinkedBlockingQueue<>();
    private Path file;
    private ConfigWatch watch;

    @BeforeEach
    void createFile() throws IOException {
        file = directory.toRealPath().resolve("etc").resolve("weir.edn");
        Files.createDirectory(file.getParent());
        Files.writeString(file, "first");
    }

    private void startWatch(Path watched) {
        watch = new ConfigWatch(watched, () -> reportedContents.add(read(watched))).start();
    }

    @AfterEach
    void closeWatch() {
        watch.close();
        assertThat(reportedContents).isEmpty();
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void assertReported(String text) throws InterruptedException {
        assertThat(reportedContents.poll(10, TimeUnit.SECONDS)).isEqualTo(text);
    }

    @Test
    void replacing_the_configuration_file_by_a_rename_is_reported_as_a_change() throws Exception {
        startWatch(file);
        Path temporary = file.resolveSibling(".weir.edn.swp");
        Files.writeString(temporary, "second");
        Files.move(file, file.resolveSibling("weir.edn~"));
        Files.move(temporary, file);
        assertReported("second");
    }

    @Test
    void a_write_is_reported_only_after_the_writer_closes_the_file() throws Exception {
        startWatch(file);
        try (var writer = Files.newBufferedWriter(file)) {
            for (int part = 0; part < 10; part++) {
                writer.write("part");
                writer.flush();
                Files.writeString(file.resolveSibling("another"), "wakes the watch");
            }
        }
        assertReported("part".repeat(10));
    }

    @Test
    void a_recreated_configuration_file_is_reported_once_it_is_fully_written() throws Exception {
        startWatch(file);
        Files.delete(file);
        try (var writer = Files.newBufferedWriter(file)) {
            writer.write("whole");
        }
        assertReported("whole");
    }

    @Test
    void only_new_content_in_the_watched_file_is_reported_as_a_change() throws Exception {
        startWatch(file);
        Files.writeString(file, "first");
        Files.writeString(file.resolveSibling("weir.edn.bak"), "other");
        Files.writeString(file, "second");
        assertReported("second");
    }

    /** Simulates how Kubernetes updates a ConfigMap volume: it atomically replaces a symlink to the directory. */
    @Test
    void swapping_a_directory_symlink_counts_as_a_configuration_change() throws Exception {
        Path volume = Files.createDirectory(file.resolveSibling("volume"));
        writeVersion(volume, "..1", "one");
        Files.createSymbolicLink(volume.resolve("..data"), Path.of("..1"));
        Files.createSymbolicLink(volume.resolve("weir.edn"), Path.of("..data", "weir.edn"));
        startWatch(volume.resolve("weir.edn"));

        writeVersion(volume, "..2", "two");
        swapSymlink(volume, "..2");
        assertReported("two");

        writeVersion(volume, "..3", "three");
        swapSymlink(volume, "..3");
        assertReported("three");
        Files.writeString(volume.resolve("..3").resolve("weir.edn"), "four");
        assertReported("four");
    }

    private static void writeVersion(Path volume, String name, String text) throws IOException {
        Files.writeString(Files.createDirectory(volume.resolve(name)).resolve("weir.edn"), text);
    }

    private static void swapSymlink(Path volume, String version) throws IOException {
        Path temporary = Files.createSymbolicLink(volume.resolve("..data_tmp"), Path.of(version));
        Files.move(temporary, volume.resolve("..data"), ATOMIC_MOVE, REPLACE_EXISTING);
    }

    @Test
    void a_parent_directory_that_is_moved_away_and_back_is_still_watched() throws Exception {
        startWatch(file);
        Path movedDirectory = directory.toRealPath().resolve("away");
        Files.move(file.getParent(), movedDirectory);
        Files.writeString(movedDirectory.resolve("weir.edn"), "second");
        Files.move(movedDirectory, file.getParent());
        assertReported("second");
        Files.writeString(file, "third");
        assertReported("third");
    }

    @Test
    void relative_and_absolute_symlinks_to_the_file_are_followed() throws Exception {
        Path linkDirectory =
                Files.createDirectories(directory.toRealPath().resolve("a").resolve("b"));
        Files.createSymbolicLink(linkDirectory.resolve("up"), Path.of("..", "..", "etc"));
        Path link = Files.createSymbolicLink(linkDirectory.resolve("link"), linkDirectory.resolve("up/weir.edn"));
        startWatch(link);
        Files.writeString(file, "second");
        assertReported("second");
    }
}
