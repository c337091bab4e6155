package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.model.Endpoint;
import io.weir.stats.Distribution;
import io.weir.stats.Latencies.TargetLatencies;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;

record LatencyRoutes(ManagedNode node) {

    private static final double MICROS_PER_MS = 1e3;

    /** @param count the number of samples that do not exceed {@code upToMs} */
    record BucketView(double upToMs, long count) {}

    /**
     * @param count the number of samples, including those above the last bound
     * @param sumMs the sum of all samples
     * @param buckets cumulative buckets in ascending order
     */
    record DistributionView(long count, double sumMs, List<BucketView> buckets) {}

    /**
     * @param handshake the time from a client's SYN to the target's reply
     * @param duration the duration of closed connections
     */
    record LatenciesView(String targetId, DistributionView handshake, DistributionView duration) {}

    List<Route> routes() {
        return List.of(Route.get("latencies", "Get handshake latencies and connection durations; needs statistics")
                .returnsList(
                        LatenciesView.class,
                        _ -> new TreeMap<>(node.stats().latencies())
                                .entrySet().stream()
                                        .map(entry -> view(entry.getKey(), entry.getValue()))
                                        .toList())
                .withRowMemory());
    }

    private static LatenciesView view(Endpoint target, TargetLatencies latencies) {
        return new LatenciesView(target.toString(), view(latencies.handshake()), view(latencies.duration()));
    }

    private static DistributionView view(Distribution times) {
        return new DistributionView(
                times.count(),
                millis(times.sum()),
                times.buckets().stream()
                        .map(bucket -> new BucketView(millis(bucket.bound()), bucket.count()))
                        .toList());
    }

    private static double millis(Duration time) {
        return time.toNanos() / 1000 / MICROS_PER_MS;
    }
}
