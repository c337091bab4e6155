// SPDX-License-Identifier: Apache-2.0
package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.Seed;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RoundRobinTableTest {

    @Test
    void round_robin_interleaves_a_heavily_weighted_target_with_the_other_targets() {
        assertThat(RoundRobinTable.slots(new int[] {4, 2, 1}, 7)).containsExactly(0, 1, 0, 2, 0, 1, 0);
        assertThat(RoundRobinTable.slots(new int[] {5, 1, 1}, 7)).containsExactly(0, 1, 0, 0, 0, 2, 0);
    }

    @Test
    void round_robin_follows_the_weights_from_any_starting_slot() {
        Seed.runCases(200, random -> {
            int[] weights = random.ints(2 + random.nextInt(7), 1, 20).toArray();
            int cycleLength = IntStream.of(weights).sum();
            int[] slots = RoundRobinTable.slots(
                    weights, RoundRobinTable.sizes(weights, List.of(4099)).getFirst());
            int first = random.nextInt(slots.length);
            int[] counts = new int[weights.length];
            for (int picks = 1; picks <= 2 * slots.length; picks++) {
                counts[slots[(first + picks) % slots.length]]++;
                for (int target = 0; target < weights.length; target++) {
                    double share = (double) weights[target] / cycleLength;
                    assertThat(Math.abs(counts[target] - picks * share))
                            .isLessThan(picks % cycleLength == 0 ? 1e-6 : 1 + share * weights.length);
                }
            }
        });
    }
}
