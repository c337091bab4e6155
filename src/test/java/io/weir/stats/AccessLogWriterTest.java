package io.weir.stats;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Feed;
import io.weir.model.Subscription;
import io.weir.stats.FlowEvent.Closed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the access log writer by calling it directly, without starting its background thread. */
class AccessLogWriterTest {

    private static final int BUFFER_LINES = 4;

    @TempDir
    private Path directory;

    private final Feed<Sourced<Closed>> feed = new Feed<>();
    private final Subscription<Sourced<Closed>> subscription = feed.subscribe(BUFFER_LINES);

    private AccessLogWriter writer(Path path) {
        return new AccessLogWriter(
                subscription,
                new RotatingFile(path, 1 << 20, 3),
                closed -> String.valueOf(closed.event().connection().client().port()),
                new Feed<FailureLog.Entry>().subscribe(BUFFER_LINES),
                Object::toString,
                Duration.ZERO);
    }

    private void publishClosed(int... ports) {
        IntStream.of(ports).forEach(port -> feed.tell(new Sourced<>(Events.closed(port), Optional.empty())));
    }

    @Test
    void each_closed_connection_is_logged_as_one_line() throws Exception {
        // This test also checks that finish() writes the lines that are still buffered.
        Path path = directory.resolve("access.log");
        AccessLogWriter writer = writer(path);
        publishClosed(1, 2);
        writer.writeNext();
        assertThat(Files.readAllLines(path)).containsExactly("1", "2");
        publishClosed(3);
        writer.finish();
        assertThat(Files.readAllLines(path)).containsExactly("1", "2", "3");
        assertThat(writer.lostLines()).isEqualTo(0);
    }

    @Test
    void log_lines_are_buffered_while_the_disk_is_full() throws Exception {
        // Simulate a full disk with /dev/full. The writer must buffer as many lines as it can, and count the others as
        // lost.
        Path path = directory.resolve("access.log");
        Files.createSymbolicLink(path, Path.of("/dev/full"));
        AccessLogWriter writer = writer(path);
        publishClosed(1, 2);
        writer.writeNext();
        writer.writeNext();
        publishClosed(3, 4, 5, 6, 7, 8);
        writer.writeNext();
        assertThat(writer.lostLines()).isEqualTo(2);
        assertThat(writer.problem(System.nanoTime())).hasValue(path + ": IOException No space left on device");
        Files.delete(path);
        writer.writeNext();
        writer.writeNext();
        assertThat(Files.readAllLines(path)).containsExactly("1", "2", "3", "4", "5", "6");
        assertThat(writer.lostLines()).isEqualTo(2);
        assertThat(writer.problem(System.nanoTime())).isEmpty();
    }

    @Test
    void the_warning_about_a_buffer_overflow_lasts_one_minute() {
        AccessLogWriter writer = writer(directory.resolve("access.log"));
        assertThat(writer.problem(0)).isEmpty();
        publishClosed(1, 2, 3, 4, 5);
        assertThat(writer.problem(0).orElseThrow()).contains("access.log: ", "raise :buffer-size");
        assertThat(writer.problem(Duration.ofSeconds(59).toNanos())).isPresent();
        assertThat(writer.problem(Duration.ofSeconds(60).toNanos())).isEmpty();
        assertThat(writer.lostLines()).isEqualTo(1);
    }

    @Test
    void a_deleted_log_directory_is_recreated() throws Exception {
        Path path = directory.resolve("logs/access.log");
        AccessLogWriter writer = writer(path);
        publishClosed(1);
        writer.writeNext();
        Files.delete(path);
        Files.delete(path.getParent());
        publishClosed(2);
        writer.writeNext();
        assertThat(Files.readAllLines(path)).containsExactly("2");
    }

    @Test
    void lines_count_as_lost_if_they_cannot_be_written_at_shutdown() throws Exception {
        Path path = directory.resolve("file/access.log");
        Files.writeString(directory.resolve("file"), "no directory");
        AccessLogWriter writer = writer(path);
        publishClosed(1);
        writer.writeNext();
        publishClosed(2, 3);
        writer.finish();
        assertThat(writer.lostLines()).isEqualTo(3);
    }

    @Test
    void reopening_the_log_creates_a_new_file_if_the_old_one_was_moved() throws IOException, InterruptedException {
        Path path = directory.resolve("access.log");
        AccessLogWriter writer = writer(path);
        publishClosed(1);
        writer.writeNext();
        Files.move(path, directory.resolve("access.log.1"));
        writer.reopen();
        publishClosed(2);
        writer.writeNext();
        assertThat(Files.readAllLines(path)).isEqualTo(List.of("2"));
        assertThat(Files.readAllLines(directory.resolve("access.log.1"))).isEqualTo(List.of("1"));
    }
}
