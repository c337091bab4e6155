// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Feed;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(30)
class SchedulerTest {

    private static final Duration INTERVAL = Duration.ofMillis(1);

    private final Scheduler scheduler = new Scheduler();
    private final Semaphore runs = new Semaphore(0);

    @AfterEach
    void close() {
        scheduler.close();
    }

    @Test
    void a_blocked_task_does_not_delay_other_tasks() throws InterruptedException {
        scheduler.loop("blocked", new CountDownLatch(1)::await).every("other", INTERVAL, runs::release);

        runs.acquire(3);
    }

    @Test
    void a_periodic_task_runs_again_after_throwing_an_exception() throws InterruptedException {
        scheduler.every("failing", INTERVAL, () -> {
            runs.release();
            throw new IllegalStateException("expected by the test");
        });

        runs.acquire(3);
    }

    @Test
    void a_consumer_gets_the_events_in_order() throws InterruptedException {
        Feed<String> feed = new Feed<>();
        BlockingQueue<String> received = new LinkedBlockingQueue<>();
        scheduler.consume("events", feed.subscribe(2), received::add);

        feed.tell("first");
        feed.tell("second");

        assertThat(received.take() + " " + received.take()).isEqualTo("first second");
    }

    /** The consumer throws 1,000 times. If each exception caused a pause of 100 ms, the test would time out. */
    @Test
    void an_exception_in_a_consumer_does_not_delay_the_next_event() throws InterruptedException {
        Feed<Integer> feed = new Feed<>();
        scheduler.consume("events", feed.subscribe(1000), _ -> {
            runs.release();
            throw new IllegalStateException("expected by the test");
        });

        IntStream.range(0, 1000).forEach(feed::tell);

        runs.acquire(1000);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void closing_the_scheduler_lets_a_running_periodic_task_finish(boolean callerIsInterrupted)
            throws InterruptedException {
        CompletableFuture<Boolean> mayEnd = new CompletableFuture<>();
        AtomicBoolean endedUninterrupted = new AtomicBoolean();
        scheduler.every("slow", INTERVAL, () -> {
            runs.release();
            endedUninterrupted.set(mayEnd.join() && !Thread.currentThread().isInterrupted());
        });
        runs.acquire();

        Thread closer = Thread.ofPlatform().start(scheduler::close);
        if (callerIsInterrupted) {
            closer.interrupt();
        }
        boolean returnedEarly = closer.join(Duration.ofMillis(200));
        mayEnd.complete(true);
        closer.join();

        assertThat(returnedEarly).isFalse();
        assertThat(endedUninterrupted).isTrue();
        assertThat(runs.availablePermits()).as("runs after close").isZero();
    }

    @Test
    void closing_the_scheduler_interrupts_a_blocked_loop() throws InterruptedException {
        // The loop sets this flag when it exits. close() must not return before that.
        AtomicBoolean ended = new AtomicBoolean();
        scheduler.loop("waiting", () -> {
            try {
                runs.release();
                new CountDownLatch(1).await();
            } finally {
                ended.set(true);
            }
        });
        runs.acquire();

        scheduler.close();

        assertThat(ended).isTrue();
    }

    /** Tasks must inherit the caller's network namespace. Here, a thread-local stands in for the namespace. */
    @Test
    void a_task_runs_on_a_platform_thread_that_inherits_the_context_of_the_caller() {
        InheritableThreadLocal<String> parent = new InheritableThreadLocal<>();
        CompletableFuture<String> inherited = new CompletableFuture<>();
        scheduler.every("earlier", INTERVAL, () -> {});

        Thread.ofPlatform().start(() -> {
            parent.set("adder");
            scheduler.every(
                    "child",
                    INTERVAL,
                    () -> inherited.complete(Thread.currentThread().isVirtual() ? "virtual" : parent.get()));
        });

        assertThat(inherited.join()).isEqualTo("adder");
    }
}
