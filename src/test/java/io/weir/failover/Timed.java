package io.weir.failover;

import io.weir.testing.Run;
import java.nio.file.Path;
import java.time.Instant;

/** Runs commands with a high priority and reports their start time. */
final class Timed {

    private static final long NANOS = 1_000_000_000L;

    private Timed() {}

    /** Runs a shell command in a network namespace and returns its start time. The command must succeed. */
    static Instant now(Path namespace, String line) {
        String said =
                Run.command("nsenter", "--net=" + namespace, "chrt", "--fifo", "10", "sh", "-c", "date +%s%N; " + line);
        long nanos = Long.parseLong(said.lines().findFirst().orElseThrow());
        return Instant.ofEpochSecond(nanos / NANOS, nanos % NANOS);
    }
}
