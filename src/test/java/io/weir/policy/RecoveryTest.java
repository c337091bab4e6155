package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.OptionalLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RecoveryTest {

    /**
     * The target becomes healthy again at 5,000 ms. The columns are a description, the step length, the current time,
     * the expected weight in percent, and the time of the next step.
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            just recovered                   | 10000 | 5000      | 25  | 15000
            shortly before the second step   | 10000 | 14999     | 25  | 15000
            at the second step               | 10000 | 15000     | 50  | 25000
            at the third step                | 10000 | 25000     | 75  | 35000
            shortly before full weight       | 10000 | 34999     | 75  | 35000
            full weight                      | 10000 | 35000     | 100 | -
            long after                       | 10000 | 999999999 | 100 | -
            two steps without a poll         | 10000 | 29000     | 75  | 35000
            recovery steps are disabled      | 0     | 5000      | 100 | -
            the clock of another node is ahead | 10000 | 4000    | 25  | 15000
            """)
    void the_weight_of_a_recovered_target_rises_from_25_to_100_percent_in_equal_steps(
            String description, long stepMs, long now, int percent, String next) {
        Duration step = Duration.ofMillis(stepMs);

        assertThat(Recovery.percent(5000, step, now)).isEqualTo(percent);
        assertThat(Recovery.nextChange(5000, step, now))
                .isEqualTo(next.equals("-") ? OptionalLong.empty() : OptionalLong.of(Long.parseLong(next)));
    }
}
