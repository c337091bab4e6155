package io.weir.admin.routes;

import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Caches the result of an expensive read. The first caller after expiry reads again, and the others wait for that read,
 * so the rate of reads does not depend on the number of callers.
 */
final class SharedRead<T> {

    private final Supplier<T> source;
    private final long oldest;
    private final LongSupplier clock;
    private Optional<Reading<T>> last = Optional.empty();

    /** @param at the time at which the read began, in nanoseconds */
    private record Reading<T>(T value, long at) {}

    /**
     * @param oldest the maximum age of a cached result
     * @param clock supplies the time in nanoseconds
     */
    SharedRead(Supplier<T> source, Duration oldest, LongSupplier clock) {
        this.source = source;
        this.oldest = oldest.toNanos();
        this.clock = clock;
    }

    synchronized T get() {
        long now = clock.getAsLong();
        Reading<T> reading =
                last.filter(known -> now - known.at() < oldest).orElseGet(() -> new Reading<>(source.get(), now));
        last = Optional.of(reading);
        return reading.value();
    }
}
