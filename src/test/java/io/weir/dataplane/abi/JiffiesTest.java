package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JiffiesTest {

    @ParameterizedTest
    @CsvSource({
        "100, 1",
        "250, 1",
        "300, 2",
        "1000, 1",
        "100, 86400",
        "250, 86400",
        "300, 5000000",
        "1000, 10000000",
        "250, 31536000"
    })
    void calibration_finds_the_kernel_tick_rate(int hz, long uptimeSeconds) {
        // The kernel starts jiffies at (unsigned int) (-300 * HZ). See INITIAL_JIFFIES in linux/jiffies.h.
        long jiffies = (-300L * hz & 0xffffffffL) + uptimeSeconds * hz & 0xffffffffL;
        assertThat(Jiffies.calibrate(jiffies, uptimeSeconds * 1_000_000_000L)).isEqualTo(new Jiffies(hz));
        assertThat(Jiffies.calibrate(jiffies, uptimeSeconds * 1_000_000_000L + 50_000_000L))
                .isEqualTo(new Jiffies(hz));
    }

    @Test
    void advancing_a_jiffies_value_wraps_at_32_bits() {
        assertThat(new Jiffies(250).plusNanos(100, 2_500_000_000L)).isEqualTo(725);
        assertThat(new Jiffies(1000).plusNanos(0xffffffffL, 1_000_000L)).isZero();
    }

    @Test
    void durations_convert_to_jiffies_and_back() {
        assertThat(new Jiffies(250).of(Duration.ofSeconds(300))).isEqualTo(75_000);
        assertThat(new Jiffies(250).duration(75_000)).isEqualTo(Duration.ofSeconds(300));
        assertThat(new Jiffies(100).of(Duration.ofMillis(1))).isEqualTo(1);
        assertThat(new Jiffies(100).since(0xffffffffL, 99)).isEqualTo(Duration.ofSeconds(1));
    }
}
