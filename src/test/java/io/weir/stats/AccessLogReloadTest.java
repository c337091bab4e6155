// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.model.AccessLog;
import io.weir.model.AccessLog.Format;
import io.weir.testing.FakeFailures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests changes of the access log's settings while the event reader and the log writer are running. */
class AccessLogReloadTest {

    private static final Pattern CLOSED_CLIENT = Pattern.compile("192\\.0\\.2\\.9:(\\d+)");
    private static final Pattern FAILED_CLIENT = Pattern.compile("198\\.51\\.100\\.7:(\\d+)");
    private static final int EVENTS_PER_READ = 50;

    @TempDir
    private Path directory;

    private final FakeFailures failures = new FakeFailures();
    private final FailureLog failureLog = new FailureLog(failures);
    private volatile int reads;

    /** Each read of the event source reports a batch of closed connections and one failure. Ports count up from 1. */
    private FlowStatistics statistics(int totalReads) {
        EventSource source = new EventSource() {
            @Override
            public int read(Consumer<RawEvent> consumer, int limit) {
                if (reads == totalReads) {
                    return 0;
                }
                for (int i = 1; i <= EVENTS_PER_READ; i++) {
                    consumer.accept(Events.raw(reads * EVENTS_PER_READ + i));
                }
                failures.add(Failure.REFUSED, reads + 1, Events.TIME);
                failureLog.recorded(); // passes the failure to the access log now
                reads++;
                return EVENTS_PER_READ;
            }

            @Override
            public void close() {}
        };
        return new FlowStatistics(source, FlowStreamTest.NAMES, failureLog, Optional.empty());
    }

    /** Both buffer sizes can hold all events, so that a slow disk cannot cause a loss. */
    @ParameterizedTest
    @ValueSource(ints = {10_000, 20_000})
    void every_line_is_written_exactly_once_across_reloads(int otherBufferSize) throws IOException {
        int totalReads = 200;
        Path log = directory.resolve("access.log");
        AccessLog first = new AccessLog(true, Format.JSON, log, 100, 1, 10_000);
        AccessLog second = new AccessLog(true, Format.JSON, log, 100, 2, otherBufferSize);
        try (failureLog;
                FlowStatistics statistics = statistics(totalReads)) {
            statistics.configureAccessLog(first);
            statistics.start();
            Await.until("all events are read", () -> {
                for (int i = 0; i < 100 && reads < totalReads; i++) {
                    statistics.configureAccessLog(i % 2 == 0 ? second : first);
                }
                return reads == totalReads;
            });
            assertThat(statistics.accessLogProblem()).isEmpty();
        }
        assertEveryEventIsLoggedAsJson(log);
    }

    @Test
    void buffered_lines_reach_a_corrected_path_in_the_new_format() throws IOException {
        int totalReads = 20; // more lines than the writer takes in one batch
        Path notADirectory = Files.createFile(directory.resolve("file"));
        Path log = directory.resolve("access.log");
        try (failureLog;
                FlowStatistics statistics = statistics(totalReads)) {
            statistics.configureAccessLog(settings(Format.CLF, notADirectory.resolve("wrong.log")));
            statistics.start();
            Await.until(
                    "the lines are buffered",
                    () -> reads == totalReads && statistics.accessLogProblem().isPresent());

            statistics.configureAccessLog(settings(Format.CLF, notADirectory.resolve("still-wrong.log")));
            // The new buffer holds one read's events, but not the backlog.
            statistics.configureAccessLog(new AccessLog(true, Format.JSON, log, 100, 1, 2 * EVENTS_PER_READ));

            assertThat(statistics.accessLogProblem()).isEmpty();
        }
        assertEveryEventIsLoggedAsJson(log);
    }

    private static AccessLog settings(Format format, Path path) {
        return new AccessLog(true, format, path, 100, 1, 10_000);
    }

    private void assertEveryEventIsLoggedAsJson(Path log) throws IOException {
        String text = Files.readString(log);
        assertThat(text.lines().count()).as("lines").isEqualTo(reads * (EVENTS_PER_READ + 1L));
        assertThat(text.lines()).allMatch(line -> line.startsWith("{") && line.endsWith("}"));
        assertPortsCountUp(text, CLOSED_CLIENT, reads * EVENTS_PER_READ);
        assertPortsCountUp(text, FAILED_CLIENT, reads);
    }

    private static void assertPortsCountUp(String text, Pattern client, int lastPort) {
        List<Integer> ports = client.matcher(text)
                .results()
                .map(match -> Integer.valueOf(match.group(1)))
                .toList();
        assertThat(ports).isEqualTo(IntStream.rangeClosed(1, lastPort).boxed().toList());
    }
}
