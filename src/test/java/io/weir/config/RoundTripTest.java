package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Desired;
import io.weir.testing.Seed;
import org.junit.jupiter.api.Test;

final class RoundTripTest {

    @Test
    void random_configurations_round_trip_through_text() {
        Seed.runCases(200, random -> {
            Desired desired = new RandomConfig(random.nextLong()).desired();
            assertThat(ConfigFile.parse(ConfigText.of(desired), "written.edn")).isEqualTo(desired);
        });
    }
}
