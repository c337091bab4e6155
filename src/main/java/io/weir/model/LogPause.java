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
     * Calls {@code writer} to log a message, unless the last message was too recent. The writer gets a text to append,
     * which states how many messages were suppressed.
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
