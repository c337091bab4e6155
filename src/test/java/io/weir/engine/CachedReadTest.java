package io.weir.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class CachedReadTest {

    private final AtomicInteger readCount = new AtomicInteger();
    private final AtomicLong nowNanos = new AtomicLong(Long.MAX_VALUE - 50);
    private final CachedRead<Integer> sharedRead =
            new CachedRead<>(readCount::incrementAndGet, Duration.ofNanos(100), nowNanos::get);

    @Test
    void a_value_is_cached_until_it_expires() {
        assertThat(sharedRead.get()).isEqualTo(1);
        nowNanos.addAndGet(99);
        assertThat(sharedRead.get()).isEqualTo(1);
    }

    @Test
    void an_expired_value_is_read_again() {
        sharedRead.get();
        nowNanos.addAndGet(100);
        assertThat(sharedRead.get()).isEqualTo(2);
        nowNanos.addAndGet(99);
        assertThat(sharedRead.get()).isEqualTo(2);
    }

    @Test
    void a_second_caller_waits_for_a_read_that_is_already_in_progress() throws Exception {
        CountDownLatch readStarted = new CountDownLatch(1);
        CountDownLatch readMayFinish = new CountDownLatch(1);
        CachedRead<Integer> slowRead = new CachedRead<>(
                () -> {
                    readStarted.countDown();
                    await(readMayFinish);
                    return readCount.incrementAndGet();
                },
                Duration.ofNanos(100),
                nowNanos::get);
        CompletableFuture<Integer> first = CompletableFuture.supplyAsync(slowRead::get, Thread::startVirtualThread);
        readStarted.await();
        CompletableFuture<Integer> second = new CompletableFuture<>();
        Thread secondCaller = Thread.ofPlatform().start(() -> second.complete(slowRead.get()));
        while (secondCaller.getState() != Thread.State.BLOCKED) {
            Thread.onSpinWait();
        }

        readMayFinish.countDown();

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
        CachedRead<Integer> failingRead = new CachedRead<>(
                () -> {
                    if (readCount.incrementAndGet() == 1) {
                        throw new IllegalStateException("unreadable");
                    }
                    return readCount.get();
                },
                Duration.ofNanos(100),
                nowNanos::get);

        assertThatThrownBy(failingRead::get).hasMessage("unreadable");
        assertThat(failingRead.get()).isEqualTo(2);
    }
}
