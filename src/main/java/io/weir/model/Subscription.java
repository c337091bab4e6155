package io.weir.model;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * The queue of one subscriber to a {@link Feed}. If it is full, new events are dropped and counted, so a slow reader
 * never blocks the feed or other subscribers.
 */
public final class Subscription<E> implements AutoCloseable {

    private final BlockingQueue<E> queue;
    private final AtomicLong lost = new AtomicLong();
    private final Consumer<Subscription<E>> onClose;
    private volatile boolean closed;

    Subscription(int capacity, Consumer<Subscription<E>> onClose) {
        this.queue = new LinkedBlockingQueue<>(capacity);
        this.onClose = onClose;
    }

    void offer(E event) {
        if (!closed && !queue.offer(event)) {
            lost.incrementAndGet();
        }
    }

    /** Waits for the next event. Returns empty if no event arrives before the timeout. */
    public Optional<E> next(Duration timeout) throws InterruptedException {
        return Optional.ofNullable(queue.poll(timeout.toNanos(), TimeUnit.NANOSECONDS));
    }

    /** Removes and returns up to {@code limit} queued events, without blocking. */
    public List<E> take(int limit) {
        List<E> events = new ArrayList<>();
        queue.drainTo(events, limit);
        return events;
    }

    /** The number of events that were dropped because the queue was full. */
    public long lost() {
        return lost.get();
    }

    public boolean isClosed() {
        return closed;
    }

    /** Ends the subscription. Events that are already queued can still be read. */
    @Override
    public void close() {
        closed = true;
        onClose.accept(this);
    }
}
