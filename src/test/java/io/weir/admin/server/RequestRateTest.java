package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RequestRateTest {

    private static final int REQUESTS_PER_SECOND = 5_000;

    private final RequestRate limiter = new RequestRate(REQUESTS_PER_SECOND, REQUESTS_PER_SECOND, 0);

    /** Makes the given number of requests at the same instant, and returns how many the rate limiter allows. */
    private long countAllowed(Duration now, int requests) {
        return IntStream.range(0, requests)
                .filter(request -> limiter.tryAcquire(now.toNanos()))
                .count();
    }

    @Test
    void the_token_bucket_allows_a_one_second_burst_and_then_refills() {
        assertThat(countAllowed(Duration.ZERO, 9_000)).isEqualTo(5_000);
        assertThat(limiter.tryAcquire(0)).isFalse();
        assertThat(countAllowed(Duration.ofMillis(100), 9_000)).isEqualTo(500);
        assertThat(countAllowed(Duration.ofMillis(101), 9_000)).isEqualTo(5);
    }

    @Test
    void the_request_rate_limiter_allows_only_one_burst_after_a_long_idle_time() {
        assertThat(countAllowed(Duration.ofDays(1), 9_000)).isEqualTo(5_000);
    }

    @Test
    void an_out_of_order_timestamp_does_not_affect_the_token_bucket_refill() {
        assertThat(countAllowed(Duration.ofSeconds(1), 5_000)).isEqualTo(5_000);
        assertThat(countAllowed(Duration.ofMillis(500), 1)).isZero();
        assertThat(countAllowed(Duration.ofMillis(1_001), 9)).isEqualTo(5);
    }
}
