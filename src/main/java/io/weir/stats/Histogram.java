package io.weir.stats;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;

/** Counts durations in buckets. One thread adds values; any thread may read. */
public final class Histogram {

    private final List<Duration> bounds;
    /** The bucket counts, followed by two more elements: the overflow count, and the sum of all values in ns. */
    private final AtomicLongArray counts;

    /** @param bounds the inclusive upper bounds of the buckets, in ascending order */
    public Histogram(List<Duration> bounds) {
        this.bounds = List.copyOf(bounds);
        this.counts = new AtomicLongArray(bounds.size() + 2);
    }

    public void add(Duration time) {
        int bucket = 0;
        while (bucket < bounds.size() && time.compareTo(bounds.get(bucket)) > 0) {
            bucket++;
        }
        increase(bucket, 1);
        increase(bounds.size() + 1, time.toNanos());
    }

    private void increase(int index, long delta) {
        counts.setRelease(index, counts.getPlain(index) + delta);
    }

    public Distribution distribution() {
        Distribution.Bucket[] buckets = new Distribution.Bucket[bounds.size()];
        long cumulative = 0;
        for (int i = 0; i < buckets.length; i++) {
            cumulative += counts.getAcquire(i);
            buckets[i] = new Distribution.Bucket(bounds.get(i), cumulative);
        }
        long count = cumulative + counts.getAcquire(bounds.size());
        return new Distribution(List.of(buckets), count, Duration.ofNanos(counts.getAcquire(bounds.size() + 1)));
    }
}
