package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LogPauseTest {

    private long nowNanos = Long.MAX_VALUE - 5; // starts near the maximum, to test that the clock can wrap around
    private final LogPause limiter = new LogPause(Duration.ofNanos(10), () -> nowNanos);
    private final List<String> suffixes = new ArrayList<>();

    @Test
    void log_messages_within_the_rate_limit_interval_are_suppressed_and_counted() {
        for (int i = 0; i < 25; i++) {
            limiter.write(suffixes::add);
            nowNanos++;
        }
        assertThat(suffixes)
                .containsExactly("", "; 9 more since the last such line", "; 9 more since the last such line");

        nowNanos += 100;
        limiter.write(suffixes::add);
        nowNanos += 100;
        limiter.write(suffixes::add);
        assertThat(suffixes.subList(3, 5)).containsExactly("; 4 more since the last such line", "");
    }
}
