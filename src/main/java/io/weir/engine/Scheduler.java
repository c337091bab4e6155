// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import io.weir.model.LogPause;
import io.weir.model.Subscription;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs background tasks repeatedly. If a task throws, the scheduler logs the exception and runs the task again.
 *
 * <p>Each task has its own platform thread, so tasks cannot block each other. Unlike a pooled or virtual thread, a new
 * platform thread also inherits the caller's network namespace.
 *
 * <p>For one-time timers, work queues or a shutdown timeout, use a separate executor.
 */
public final class Scheduler implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Scheduler.class);

    /** The pause after a failure, so that a failing loop does not use a whole processor. */
    private static final Duration RETRY_DELAY = Duration.ofMillis(100);

    private static final Duration NO_DELAY = Duration.ofNanos(1); // the executor rejects a delay of 0

    public interface Task {
        void run() throws InterruptedException;
    }

    private record Job(ScheduledExecutorService executor, Future<?> future, boolean isInterruptible) {}

    private final List<Job> jobs = new ArrayList<>();

    /**
     * Runs a task now, then repeatedly with a pause of {@code delay}. {@link #close} does not interrupt the task,
     * because an interrupt would close any file channel that the task is using.
     */
    public Scheduler every(String name, Duration delay, Runnable task) {
        return add(name, delay, RETRY_DELAY, task::run, false);
    }

    /** Runs a blocking task over and over, without a delay. {@link #close} interrupts the task. */
    public Scheduler loop(String name, Task task) {
        return add(name, NO_DELAY, RETRY_DELAY, task, true);
    }

    /** Passes each event to the consumer. If the consumer throws, continues at once with the next event. */
    public <E> Scheduler consume(String name, Subscription<E> events, Consumer<E> consumer) {
        Task consumeNext = () -> events.next(Duration.ofMinutes(1)).ifPresent(consumer);
        return add(name, NO_DELAY, Duration.ZERO, consumeNext, true);
    }

    private synchronized Scheduler add(
            String name, Duration delay, Duration retryDelay, Task task, boolean isInterruptible) {
        ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor(
                Thread.ofPlatform().name("weir-" + name).daemon().factory());
        LogPause errorLog = new LogPause(Duration.ofMinutes(1), System::nanoTime);
        Future<?> future = executor.scheduleWithFixedDelay(
                () -> run(name, task, retryDelay, errorLog), 0, delay.toNanos(), TimeUnit.NANOSECONDS);
        jobs.add(new Job(executor, future, isInterruptible));
        return this;
    }

    private static void run(String name, Task task, Duration retryDelay, LogPause errorLog) {
        try {
            try {
                task.run();
            } catch (RuntimeException e) {
                errorLog.write(suffix -> LOG.warn("background task {} failed and will run again{}", name, suffix, e));
                Thread.sleep(retryDelay);
            }
        } catch (InterruptedException closed) {
            Thread.currentThread().interrupt();
        } catch (Error fatal) { // the executor would swallow the error without logging it
            LOG.error("background task {} has stopped", name, fatal);
            throw fatal;
        }
    }

    /** Stops all tasks and waits for running ones, so that the caller can then close the resources that they use. */
    @Override
    public synchronized void close() {
        jobs.forEach(job -> job.future().cancel(job.isInterruptible()));
        for (Job job : jobs) {
            // Wait for the running task by queueing an empty task behind it. The executor's close() also waits, but it
            // would interrupt the running task if this thread were interrupted.
            CompletableFuture.runAsync(() -> {}, job.executor()).join();
            job.executor().close();
        }
        jobs.clear();
    }
}
