package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.admin.views.RowSerializer;
import io.weir.admin.views.Views;
import io.weir.api.Stats;
import io.weir.api.Stats.TargetTraffic;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.model.MappedList;
import io.weir.model.ProxyTarget;
import io.weir.stats.DataPathCounts.Table;
import io.weir.stats.DataPathCounts.Traffic;
import io.weir.stats.DataPathCounts.Volume;
import io.weir.stats.Distribution;
import io.weir.stats.FailureCount;
import io.weir.stats.Latencies.TargetLatencies;
import io.weir.stats.diagnosis.Diagnosis;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;

public final class TrafficRoutes {

    private final ManagedNode node;
    private final String runId = Long.toHexString(new Random().nextLong());
    private final long startNanos = System.nanoTime();

    TrafficRoutes(ManagedNode node) {
        this.node = node;
    }

    /**
     * A target's traffic counters. A counter that decreases has been reset.
     *
     * @param active open connections
     * @param open the same as {@code active}; both fields are part of the released API
     */
    public record VolumeView(
            long active, long open, long packetsToTarget, long bytesToTarget, long packetsToClient, long bytesToClient)
            implements RowSerializer.Row {

        @Override
        public Object[] components() {
            return new Object[] {active, open, packetsToTarget, bytesToTarget, packetsToClient, bytesToClient};
        }
    }

    /** The connections and the traffic of one target through one proxy. */
    public record TargetTrafficView(String proxyName, String targetId, long opened, VolumeView volume)
            implements RowSerializer.Row {

        @Override
        public Object[] components() {
            return new Object[] {proxyName, targetId, opened, volume};
        }
    }

    /**
     * A proxy's traffic, summed over its distinct targets. Removed targets are included while they have connections.
     */
    public record ProxyTrafficView(String proxyName, long opened, VolumeView volume) {}

    /**
     * @param targetId the target's address and port; null if the connections failed before a target was chosen
     * @param failure the kind of failure, named as in the metric {@code lb_failed_connections_total}
     */
    public record FailureView(
            String proxyName, Optional<String> targetId, String failure, long connections, String meaning) {

        static List<FailureView> all(Diagnosis diagnosis) {
            List<FailureView> views = new ArrayList<>();
            for (FailureCount count : diagnosis.failureCounts()) {
                Optional<String> target = count.target().map(Endpoint::toString);
                String meaning = diagnosis.describe(count.failure(), Optional.of(count.proxy()));
                views.add(new FailureView(count.proxy(), target, count.failure().text(), count.connections(), meaning));
            }
            return views;
        }
    }

    /**
     * @param opened connections opened through all proxies
     * @param volume the traffic of all targets, including removed ones
     * @param failures nonzero counts of failed connections
     * @param tables the fill level of each data path table, by name
     * @param eventsLost connection events lost because the buffer was full
     * @param runId an id that differs between nodes and changes with each start. Compare counters only within one run
     * @param uptimeMs when the counters were read, in milliseconds since the start
     */
    public record TrafficView(
            long opened,
            VolumeView volume,
            List<TargetTrafficView> targets,
            List<FailureView> failures,
            Map<String, Table> tables,
            long eventsLost,
            List<ProxyTrafficView> proxies,
            String runId,
            long uptimeMs) {}

    record BucketView(double upToMs, long count) {}

    record DistributionView(long count, double sumMs, List<BucketView> buckets) {}

    record LatenciesView(String targetId, DistributionView handshake, DistributionView duration) {}

    List<Route> routes() {
        return List.of(
                Route.get("traffic", "Get the connection, packet and byte counters of targets")
                        .returns(TrafficView.class, _ -> traffic())
                        .reservingHeap(),
                Route.get("latencies", "Get handshake latencies and connection durations; needs statistics")
                        .returnsList(LatenciesView.class, _ -> latencies())
                        .reservingHeap());
    }

    /** Synchronized, because reading all counters is too expensive to do for several requests at once. */
    private synchronized TrafficView traffic() {
        long uptimeMs = (System.nanoTime() - startNanos) / 1_000_000;
        Stats stats = node.stats();
        Map<ProxyTarget, Traffic> byProxy = stats.trafficByProxy();
        TargetTraffic traffic = stats.traffic();
        return new TrafficView(
                traffic.opened().values().stream().mapToLong(Long::longValue).sum(),
                view(traffic.sum()),
                node.operations().status().proxies().stream()
                        .flatMap(Snapshot.ProxyStatus::proxyTargets)
                        .map(target -> new TargetTrafficView(
                                target.proxy(),
                                target.endpoint().toString(),
                                traffic.opened().getOrDefault(target, 0L),
                                view(byProxy.getOrDefault(target, Traffic.NONE))))
                        .toList(),
                FailureView.all(node.diagnosis()),
                new TreeMap<>(stats.tables()),
                stats.lostEvents(),
                proxyTotals(traffic.opened(), byProxy),
                runId,
                uptimeMs);
    }

    private List<ProxyTrafficView> proxyTotals(Map<ProxyTarget, Long> opened, Map<ProxyTarget, Traffic> traffic) {
        Map<String, Long> connections = new HashMap<>();
        Map<String, Traffic> volumes = new HashMap<>();
        opened.forEach((target, count) -> connections.merge(target.proxy(), count, Long::sum));
        traffic.forEach((target, volume) -> volumes.merge(target.proxy(), volume, Traffic::plus));
        return node.operations().status().proxies().stream()
                .map(proxy -> proxy.proxy().name())
                .map(name -> new ProxyTrafficView(
                        name, connections.getOrDefault(name, 0L), view(volumes.getOrDefault(name, Traffic.NONE))))
                .toList();
    }

    private static VolumeView view(Traffic traffic) {
        Volume forward = traffic.forward();
        Volume reverse = traffic.reverse();
        long open = traffic.active();
        return new VolumeView(open, open, forward.packets(), forward.bytes(), reverse.packets(), reverse.bytes());
    }

    private List<LatenciesView> latencies() {
        List<LatenciesView> views = new ArrayList<>();
        Map<Endpoint, TargetLatencies> sorted = new TreeMap<>(node.stats().latencies());
        sorted.forEach((target, times) ->
                views.add(new LatenciesView(target.toString(), view(times.handshake()), view(times.duration()))));
        return views;
    }

    private static DistributionView view(Distribution times) {
        List<BucketView> buckets =
                MappedList.of(times.buckets(), bucket -> new BucketView(Views.millis(bucket.bound()), bucket.count()));
        return new DistributionView(times.count(), Views.millis(times.sum()), buckets);
    }
}
