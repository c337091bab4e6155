// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import java.time.Duration;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Caches an expensive read. The first caller after expiry reads again, and the others wait for that read. */
public final class CachedRead<T> implements Supplier<T> {

    private final Supplier<T> source;
    private final Duration maxAge;
    private final LongSupplier nanoClock;
    private @Nullable T value;
    private long readAtNanos;

    public CachedRead(Supplier<T> source, Duration maxAge, LongSupplier nanoClock) {
        this.source = source;
        this.maxAge = maxAge;
        this.nanoClock = nanoClock;
    }

    @Override
    public synchronized T get() {
        long now = nanoClock.getAsLong();
        if (value == null || now - readAtNanos >= maxAge.toNanos()) {
            value = source.get();
            readAtNanos = now;
        }
        return value;
    }
}
