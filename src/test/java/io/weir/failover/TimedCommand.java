package io.weir.failover;

import io.weir.testing.Run;
import java.nio.file.Path;
import java.time.Instant;

/** Runs commands with a high priority and reports their start time. */
final class TimedCommand {

    private static final long NANOS_PER_SECOND = 1_000_000_000L;

    private TimedCommand() {}

    /** Runs a shell command in a network namespace and returns its start time. The command must succeed. */
    static Instant run(Path namespace, String command) {
        String output = Run.command(
                "nsenter", "--net=" + namespace, "chrt", "--fifo", "10", "sh", "-c", "date +%s%N; " + command);
        long nanos = Long.parseLong(output.lines().findFirst().orElseThrow());
        return Instant.ofEpochSecond(nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND);
    }
}
