package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.model.Endpoint;
import io.weir.stats.Distribution;
import io.weir.stats.Latencies.TargetLatencies;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;

/** Latencies of targets and durations of their connections. */
record LatencyRoutes(ManagedNode node) {

    private static final double MICROS_PER_MS = 1e3;

    /** @param count number of times up to the bound */
    record BucketView(double upToMs, long count) {}

    /**
     * @param count number sum of all times, also those above the last bound
     * @param sumMs sum of all times
     * @param buckets in rising order, cumulative
     */
    record DistributionView(long count, double sumMs, List<BucketView> buckets) {}

    /**
     * @param handshake from a client's SYN to the target's answer
     * @param duration of connections that have ended
     */
    record LatenciesView(String targetId, DistributionView handshake, DistributionView duration) {}

    List<Route> routes() {
        return List.of(Route.get(
                        "latencies", "How long targets take to answer and connections last, while statistics are kept")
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
