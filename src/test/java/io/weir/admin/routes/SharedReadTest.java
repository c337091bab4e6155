package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.routes.StatusRoutes.SharedRead;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class SharedReadTest {

    private final AtomicInteger readings = new AtomicInteger();
    private final AtomicLong now = new AtomicLong(Long.MAX_VALUE - 50);
    private final SharedRead<Integer> shared =
            new SharedRead<>(readings::incrementAndGet, Duration.ofNanos(100), now::get);

    @Test
    void a_value_is_cached_until_it_expires() {
        assertThat(shared.get()).isEqualTo(1);
        now.addAndGet(99);
        assertThat(shared.get()).isEqualTo(1);
    }

    @Test
    void an_expired_value_is_read_again() {
        shared.get();
        now.addAndGet(100);
        assertThat(shared.get()).isEqualTo(2);
        now.addAndGet(99);
        assertThat(shared.get()).isEqualTo(2);
    }

    @Test
    void a_second_caller_waits_for_a_read_that_is_already_in_progress() throws Exception {
        CountDownLatch begun = new CountDownLatch(1);
        CountDownLatch allowed = new CountDownLatch(1);
        SharedRead<Integer> slow = new SharedRead<>(
                () -> {
                    begun.countDown();
                    await(allowed);
                    return readings.incrementAndGet();
                },
                Duration.ofNanos(100),
                now::get);
        CompletableFuture<Integer> first = CompletableFuture.supplyAsync(slow::get, Thread::startVirtualThread);
        begun.await();
        CompletableFuture<Integer> second = new CompletableFuture<>();
        Thread waiting = Thread.ofPlatform().start(() -> second.complete(slow.get()));
        while (waiting.getState() != Thread.State.BLOCKED) {
            Thread.onSpinWait();
        }

        allowed.countDown();

        assertThat(first.get()).isEqualTo(1);
        assertThat(second.get()).isEqualTo(1);
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException interrupted) {
            throw new IllegalStateException(interrupted);
        }
    }

    @Test
    void a_failed_read_is_retried_by_the_next_caller() {
        SharedRead<Integer> failing = new SharedRead<>(
                () -> {
                    if (readings.incrementAndGet() == 1) {
                        throw new IllegalStateException("unreadable");
                    }
                    return readings.get();
                },
                Duration.ofNanos(100),
                now::get);

        assertThatThrownBy(failing::get).hasMessage("unreadable");
        assertThat(failing.get()).isEqualTo(2);
    }
}
