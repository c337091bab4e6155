package io.weir.probe;

import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Runs a thread that starts each task of a {@link Schedule} when it is due. Callers also use the runner's lock to guard
 * their own state.
 */
final class ScheduleRunner<K> implements AutoCloseable {

    private final String name;
    private final Schedule<K> schedule;
    private final LongSupplier clock;
    private final Consumer<K> begin;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private boolean closed;

    /**
     * @param clock the time in nanoseconds
     * @param begin starts a task under the lock, without blocking. The task must call {@link #done} when it ends
     */
    ScheduleRunner(String name, Schedule<K> schedule, LongSupplier clock, Consumer<K> begin) {
        this.name = name;
        this.schedule = schedule;
        this.clock = clock;
        this.begin = begin;
    }

    void start() {
        Thread.ofPlatform().name(name).daemon().start(() -> Interrupts.await(this::run));
    }

    <T> T locked(Supplier<T> work) {
        lock.lock();
        try {
            return work.get();
        } finally {
            lock.unlock();
        }
    }

    void locked(Runnable work) {
        locked(() -> {
            work.run();
            return true;
        });
    }

    void setTasks(Map<K, Duration> wanted) {
        locked(() -> {
            schedule.setTasks(wanted, clock.getAsLong());
            changed.signalAll();
        });
    }

    void beginNow(K key) {
        locked(() -> {
            if (!closed && schedule.begin(key)) {
                begin.accept(key);
            }
        });
    }

    void done(K key) {
        locked(() -> schedule.done(key));
    }

    boolean isClosed() {
        return locked(() -> closed);
    }

    private void run() throws InterruptedException {
        lock.lock();
        try {
            while (!closed) {
                OptionalLong next = runOnce();
                changed.awaitNanos(next.isPresent() ? next.getAsLong() - clock.getAsLong() : Long.MAX_VALUE);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Starts the tasks that are due, and returns the time at which the next task is due. */
    OptionalLong runOnce() {
        return locked(() -> {
            if (!closed) {
                schedule.due(clock.getAsLong()).forEach(begin);
            }
            return schedule.next();
        });
    }

    @Override
    public void close() {
        locked(() -> {
            closed = true;
            changed.signalAll();
        });
    }
}
