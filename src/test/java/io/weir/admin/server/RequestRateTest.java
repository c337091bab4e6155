package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RequestRateTest {

    private static final int PER_SECOND = 5_000;

    private final RequestRate rate = new RequestRate(PER_SECOND, PER_SECOND, 0);

    /** Makes the given number of requests at the same instant, and returns how many the rate limiter allows. */
    private long allowed(Duration now, int requests) {
        return IntStream.range(0, requests)
                .filter(request -> rate.allows(now.toNanos()))
                .count();
    }

    @Test
    void the_token_bucket_allows_a_one_second_burst_and_then_refills() {
        assertThat(allowed(Duration.ZERO, 9_000)).isEqualTo(5_000);
        assertThat(rate.allows(0)).isFalse();
        assertThat(allowed(Duration.ofMillis(100), 9_000)).isEqualTo(500);
        assertThat(allowed(Duration.ofMillis(101), 9_000)).isEqualTo(5);
    }

    @Test
    void the_request_rate_limiter_allows_only_one_burst_after_a_long_idle_time() {
        assertThat(allowed(Duration.ofDays(1), 9_000)).isEqualTo(5_000);
    }

    @Test
    void an_out_of_order_timestamp_does_not_affect_the_token_bucket_refill() {
        assertThat(allowed(Duration.ofSeconds(1), 5_000)).isEqualTo(5_000);
        assertThat(allowed(Duration.ofMillis(500), 1)).isZero();
        assertThat(allowed(Duration.ofMillis(1_001), 9)).isEqualTo(5);
    }
}
