package io.weir.policy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** A circuit breaker's error statistics over a sliding time window, kept in about ten time buckets. */
public record ErrorWindow(List<Bucket> buckets) {

    static final ErrorWindow EMPTY = new ErrorWindow(List.of());

    private static final int BUCKETS = 10;

    record Bucket(long start, Sample sample) {}

    public ErrorWindow {
        buckets = List.copyOf(buckets);
    }

    ErrorWindow plus(Sample sample, Duration length, long now) {
        List<Bucket> kept = new ArrayList<>(buckets);
        kept.removeIf(bucket -> bucket.start() <= now - length.toMillis());
        if (!sample.equals(Sample.NONE)) {
            boolean startsBucket = kept.isEmpty() || now - kept.getLast().start() >= length.toMillis() / BUCKETS;
            Bucket last = startsBucket ? new Bucket(now, Sample.NONE) : kept.removeLast();
            kept.add(new Bucket(last.start(), last.sample().plus(sample)));
        }
        return new ErrorWindow(kept);
    }

    public Sample total() {
        return buckets.stream().map(Bucket::sample).reduce(Sample.NONE, Sample::plus);
    }
}
