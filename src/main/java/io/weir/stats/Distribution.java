package io.weir.stats;

import java.time.Duration;
import java.util.List;

/**
 * A snapshot of a histogram, with cumulative buckets as in Prometheus.
 *
 * @param buckets the buckets in ascending order
 * @param count the number of values, including those above the last bound
 * @param sum the sum of all values
 */
public record Distribution(List<Bucket> buckets, long count, Duration sum) {

    /** @param count the number of values that do not exceed {@code bound} */
    public record Bucket(Duration bound, long count) {}

    public Distribution {
        buckets = List.copyOf(buckets);
    }
}
