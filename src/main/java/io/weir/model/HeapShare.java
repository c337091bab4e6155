package io.weir.model;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Limits the total memory of concurrent requests. A small request can run while a larger one is still waiting for
 * memory. A request that needs more than the whole budget runs alone.
 */
public final class HeapShare {

    private final int budgetKib;
    private final Semaphore free;

    /** Reserved memory. Close it exactly once. */
    public interface Lease extends AutoCloseable {
        @Override
        void close();
    }

    public HeapShare(long bytes) {
        this.budgetKib = Math.clamp(bytes >> 10, 1, Integer.MAX_VALUE);
        this.free = new Semaphore(budgetKib);
    }

    /** Waits until the bytes can be reserved. Returns empty after a timeout or an interrupt. */
    public Optional<Lease> take(long bytes, Duration timeout) {
        int permits = Math.clamp(bytes >> 10, 1, budgetKib);
        try {
            return free.tryAcquire(permits, timeout.toNanos(), TimeUnit.NANOSECONDS)
                    ? Optional.of(() -> free.release(permits))
                    : Optional.empty();
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }
}
