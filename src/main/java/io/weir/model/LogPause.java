package io.weir.model;

import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Rate-limits a log message that remote clients can trigger, so that they cannot fill the disk. */
public final class LogPause {

    private final long pause;
    private final LongSupplier nanos;
    private boolean isFirst = true;
    private long last;
    private long suppressed;

    /** Allows one message per {@code pause}, as measured by the nanosecond clock {@code nanos}. */
    public LogPause(Duration pause, LongSupplier nanos) {
        this.pause = pause.toNanos();
        this.nanos = nanos;
    }

    /**
     * Calls {@code writer} unless the rate limit is exceeded. The writer receives a suffix for its message, which
     * states how many messages were suppressed.
     */
    public synchronized void write(Consumer<String> writer) {
        long now = nanos.getAsLong();
        if (!isFirst && now - last < pause) {
            suppressed++;
            return;
        }
        writer.accept(suppressed == 0 ? "" : "; " + suppressed + " more since the last such line");
        isFirst = false;
        last = now;
        suppressed = 0;
    }
}
