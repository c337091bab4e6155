// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import org.junit.jupiter.api.Test;

class DataPathsTest {

    @Test
    void a_consistent_slowdown_misses_the_goal_despite_one_fast_sample() {
        assertThat(goal(0.9, 1.1, 1.1, 1.1, 1.1, 1.1, 1.1, 1.1, 1.1, 1.1, 1.1).isMet())
                .isFalse();
    }

    @Test
    void a_slowdown_within_the_noise_reaches_the_goal() {
        assertThat(goal(0.9, 0.9, 1, 1, 1.1, 1.1, 1.1, 1.2, 1.2, 1.3, 1.3).isMet())
                .isTrue();
    }

    private static Goal goal(double... ratios) {
        var samples = Arrays.stream(ratios).mapToObj(ratio -> new DataPaths.Sample(100 * ratio, 100, ratio));
        return DataPaths.row("SYN", samples.toList()).goals().getFirst();
    }
}
