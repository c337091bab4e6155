package io.weir.probe;

import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Starts the tasks of a {@link Schedule} on a background thread when they are due. This class has no lock of its own:
 * callers must synchronize on the {@code owner} that was passed to the constructor.
 */
final class ScheduleRunner<K> implements AutoCloseable {

    private final Schedule<K> schedule;
    private final LongSupplier clock;
    private final Consumer<K> startTask;
    private final Object owner;
    private boolean closed;

    /**
     * @param clock the time in nanoseconds
     * @param startTask starts a task unless that task is already running. This callback runs under the lock of {@code
     *     owner}, so it must not block
     */
    ScheduleRunner(Object owner, Schedule<K> schedule, LongSupplier clock, Consumer<K> startTask) {
        this.owner = owner;
        this.schedule = schedule;
        this.clock = clock;
        this.startTask = startTask;
    }

    void start(String threadName) {
        Thread.ofPlatform().name(threadName).daemon().start(() -> Interrupts.await(this::run));
    }

    void setTasks(Map<K, Duration> tasks) {
        schedule.setTasks(tasks, clock.getAsLong());
        owner.notifyAll();
    }

    boolean isClosed() {
        return closed;
    }

    private void run() throws InterruptedException {
        synchronized (owner) {
            while (!closed) {
                OptionalLong next = runOnce();
                long nanos = next.isPresent() ? next.getAsLong() - clock.getAsLong() : Long.MAX_VALUE;
                TimeUnit.NANOSECONDS.timedWait(owner, Math.max(1, nanos)); // 0 would not release the monitor
            }
        }
    }

    /** Starts the tasks that are due, and returns the time at which the next task is due. */
    OptionalLong runOnce() {
        if (!closed) {
            schedule.takeDue(clock.getAsLong()).forEach(startTask);
        }
        return schedule.nextDueTime();
    }

    @Override
    public void close() {
        closed = true;
        owner.notifyAll();
    }
}
