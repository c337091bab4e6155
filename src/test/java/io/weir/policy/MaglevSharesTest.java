package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.weir.testing.Seed;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class MaglevSharesTest {

    @Test
    void each_target_gets_its_weighted_share_of_the_slots_to_within_one_slot() {
        Seed.runCases(200, MaglevSharesTest::assertExactShares);
    }

    private static void assertExactShares(Random random) {
        int[] weights = RandomWeights.of(random, 1 + random.nextInt(60), 0).stream()
                .mapToInt(Integer::intValue)
                .toArray();
        weights[0] = Math.max(1, weights[0]);
        long sum = Arrays.stream(weights).asLongStream().sum();

        int[] counts = MaglevTest.counts(
                Maglev.slots(Maglev.names(MaglevTest.targets(weights.length)), weights, 4099), weights.length);

        for (int i = 0; i < counts.length; i++) {
            assertThat((double) counts[i]).isCloseTo(4099.0 * weights[i] / sum, within(1.0));
            assertThat(counts[i] == 0 || weights[i] > 0).isTrue();
        }
    }
}
