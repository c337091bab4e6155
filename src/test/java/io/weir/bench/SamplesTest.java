// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SamplesTest {

    /**
     * Each row gives a sample count and the expected confidence interval of the median. For example, "9, 2, 8" means
     * that with 9 sorted samples, the interval runs from the 2nd to the 8th. The rows come from published tables for
     * the sign test.
     */
    @ParameterizedTest
    @CsvSource({"1, 1, 1", "6, 1, 6", "9, 2, 8", "11, 2, 10", "31, 10, 22"})
    void confidence_intervals_agree_with_published_tables(int count, int lowerRank, int upperRank) {
        Samples descending = new Samples(
                IntStream.range(0, count).mapToDouble(i -> count - i).toArray());
        Samples interval = descending.confidenceIntervalOfMedian();
        assertThat(interval.min()).isEqualTo(lowerRank);
        assertThat(interval.max()).isEqualTo(upperRank);
    }
}
