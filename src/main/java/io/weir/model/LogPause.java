package io.weir.model;

import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Rate-limits a log message that remote clients can trigger, so that they cannot fill the disk. */
public final class LogPause {

    private final long interval;
    private final LongSupplier nanoClock;
    private boolean isFirst = true;
    private long lastLoggedAt;
    private long suppressed;

    public LogPause(Duration interval, LongSupplier nanoClock) {
        this.interval = interval.toNanos();
        this.nanoClock = nanoClock;
    }

    /**
     * Calls {@code writer} to log a message, at most once per interval. The writer receives a suffix to append, such
     * as "; 5 more since the last such line".
     */
    public synchronized void write(Consumer<String> writer) {
        long now = nanoClock.getAsLong();
        if (!isFirst && now - lastLoggedAt < interval) {
            suppressed++;
            return;
        }
        writer.accept(suppressed == 0 ? "" : "; " + suppressed + " more since the last such line");
        isFirst = false;
        lastLoggedAt = now;
        suppressed = 0;
    }
}
