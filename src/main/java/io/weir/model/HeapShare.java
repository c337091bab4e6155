package io.weir.model;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * A part of the heap that requests of one kind share, so that their number does not multiply the memory. Small requests
 * run side by side and pass those that wait. One that needs more than the whole share runs alone.
 */
public final class HeapShare {

    private final int kibibytes;
    private final Semaphore free;

    /** Memory that a request may use until it closes this, once. */
    public interface Lease extends AutoCloseable {
        @Override
        void close();
    }

    public HeapShare(long bytes) {
        this.kibibytes = Math.clamp(bytes >> 10, 1, Integer.MAX_VALUE);
        this.free = new Semaphore(kibibytes);
    }

    /** Waits until the bytes are free. Empty if they are not in time, or if the thread is interrupted. */
    public Optional<Lease> take(long bytes, Duration patience) {
        int wanted = Math.clamp(bytes >> 10, 1, kibibytes);
        try {
            return free.tryAcquire(wanted, patience.toNanos(), TimeUnit.NANOSECONDS)
                    ? Optional.of(() -> free.release(wanted))
                    : Optional.empty();
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }
}
