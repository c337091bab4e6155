package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LogPauseTest {

    private long now = Long.MAX_VALUE - 5; // starts near the maximum, to test that the clock can wrap around
    private final LogPause pause = new LogPause(Duration.ofNanos(10), () -> now);
    private final List<String> written = new ArrayList<>();

    @Test
    void log_messages_within_the_rate_limit_interval_are_suppressed_and_counted() {
        for (int i = 0; i < 25; i++) {
            pause.write(written::add);
            now++;
        }
        assertThat(written)
                .containsExactly("", "; 9 more since the last such line", "; 9 more since the last such line");

        now += 100;
        pause.write(written::add);
        now += 100;
        pause.write(written::add);
        assertThat(written.subList(3, 5)).containsExactly("; 4 more since the last such line", "");
    }
}
