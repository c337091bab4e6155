package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Connections;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.DataPathCounts.Traffic;
import io.weir.stats.DataPathCounts.Volume;
import io.weir.stats.Latencies;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The metrics of traffic: connections, packets, bytes and answer times of targets. A target that was removed from its proxies is
 * listed as long as it has connections.
 */
final class TrafficMetrics {

    private static final String[] TARGET = {"target_ip", "target_port"};
    private static final String[] DIRECTED = {"target_ip", "target_port", "direction"};
    private static final String[] PROXY_TARGET = {"proxy_name", "target_ip", "target_port"};
    private static final String[] PROXY_DIRECTED = {"proxy_name", "target_ip", "target_port", "direction"};
    private static final List<String> DIRECTIONS = List.of("forward", "reverse");

    private final Supplier<Snapshot> snapshots;
    private final DataPathCounts counts;
    private final Latencies latencies;
    private final MonotonicCounts<Endpoint, Integer> volumes = new MonotonicCounts<>(4);
    private final MonotonicCounts<ProxyTarget, Place> openings = new MonotonicCounts<>(1);
    private final MonotonicCounts<ProxyTarget, Place> proxyVolumes = new MonotonicCounts<>(4);

    /**
     * @param snapshots supplies the latest snapshot. It is read again after the counters: if an index then belongs to another
     *     target, its counters are skipped.
     */
    TrafficMetrics(Supplier<Snapshot> snapshots, DataPathCounts counts, Latencies latencies) {
        this.snapshots = snapshots;
        this.counts = counts;
        this.latencies = latencies;
    }

    List<MetricFamily> of(Snapshot snapshot, Backends backends) {
        Map<Integer, Traffic> traffic = counts.targets(snapshot.targets().keySet());
        Map<Place, Connections> connections = counts.connections();
        Map<Place, Traffic> byProxy = counts.trafficByProxy(snapshot.targets().keySet());
        Map<Integer, Endpoint> after = snapshots.get().targets();
        Map<Integer, Endpoint> targets = new LinkedHashMap<>();
        snapshot.targets().entrySet().stream()
                .filter(target -> target.getValue().equals(after.get(target.getKey())))
                .sorted(Map.Entry.comparingByValue())
                .forEach(target -> targets.put(target.getKey(), target.getValue()));
        Map<Endpoint, Long> active = active(targets, traffic);
        MetricFamily bytes = MetricFamily.counter("lb_bytes_total", "Bytes transferred, with IP headers.", DIRECTED);
        MetricFamily packets = MetricFamily.counter("lb_packets_total", "Packets transferred.", DIRECTED);
        volumes.settle(volumes(targets, traffic))
                .forEach((endpoint, row) ->
                        add(packets, bytes, row, List.of(endpoint.scopedAddress(), endpoint.portText())));
        MetricFamily proxyBytes = MetricFamily.counter(
                "lb_backend_bytes_total", "Bytes transferred by the proxy, with IP headers.", PROXY_DIRECTED);
        MetricFamily proxyPackets =
                MetricFamily.counter("lb_backend_packets_total", "Packets transferred by the proxy.", PROXY_DIRECTED);
        proxyVolumes
                .settle(proxyVolumes(snapshot, targets, byProxy))
                .forEach((target, row) ->
                        add(proxyPackets, proxyBytes, row, Backends.labels(target.proxy(), target.endpoint())));
        return List.of(
                activeFamily(active),
                bytes,
                packets,
                proxyBytes,
                proxyPackets,
                perBackend(snapshot, targets, connections, backends),
                opened(snapshot, targets, connections, backends),
                answers(snapshot));
    }

    private static Map<Endpoint, Long> active(Map<Integer, Endpoint> targets, Map<Integer, Traffic> traffic) {
        Map<Endpoint, Long> active = new LinkedHashMap<>();
        targets.forEach((index, endpoint) -> {
            Traffic of = traffic.get(index);
            if (of != null) {
                active.merge(endpoint, of.active(), Long::sum);
            }
        });
        return active;
    }

    private static Map<Endpoint, Map<Integer, long[]>> volumes(
            Map<Integer, Endpoint> targets, Map<Integer, Traffic> traffic) {
        Map<Endpoint, Map<Integer, long[]>> volumes = new LinkedHashMap<>();
        targets.forEach((index, endpoint) -> {
            Traffic of = traffic.get(index);
            if (of != null) {
                volumes.merge(endpoint, Map.of(index, row(of)), TrafficMetrics::both);
            }
        });
        return volumes;
    }

    private static Map<ProxyTarget, Map<Place, long[]>> proxyVolumes(
            Snapshot snapshot, Map<Integer, Endpoint> targets, Map<Place, Traffic> traffic) {
        Map<ProxyTarget, Map<Place, long[]>> volumes = new LinkedHashMap<>();
        traffic.forEach((place, of) -> target(place, snapshot, targets)
                .ifPresent(target -> volumes.merge(target, Map.of(place, row(of)), TrafficMetrics::both)));
        return volumes;
    }

    private static long[] row(Traffic traffic) {
        Volume forward = traffic.forward();
        Volume reverse = traffic.reverse();
        return new long[] {forward.packets(), reverse.packets(), forward.bytes(), reverse.bytes()};
    }

    /** Adds a {@link #row} under these labels and the direction. */
    private static void add(MetricFamily packets, MetricFamily bytes, long[] row, List<String> labels) {
        for (int i = 0; i < DIRECTIONS.size(); i++) {
            List<String> directed = new ArrayList<>(labels);
            directed.add(DIRECTIONS.get(i));
            packets.add(row[i], directed);
            bytes.add(row[DIRECTIONS.size() + i], directed);
        }
    }

    /** These maps are kept from scrape to scrape, and nearly all have one entry, for which a HashMap is five times too large. */
    private static <S> Map<S, long[]> both(Map<S, long[]> earlier, Map<S, long[]> later) {
        Map<S, long[]> both = new HashMap<>(earlier);
        both.putAll(later);
        return Map.copyOf(both);
    }

    private static MetricFamily activeFamily(Map<Endpoint, Long> active) {
        MetricFamily family = MetricFamily.gauge("lb_connections_active", "Open connections per backend.", TARGET);
        active.forEach(
                (endpoint, connections) -> family.add(connections, endpoint.scopedAddress(), endpoint.portText()));
        return family;
    }

    private static MetricFamily perBackend(
            Snapshot snapshot, Map<Integer, Endpoint> targets, Map<Place, Connections> connections, Backends backends) {
        Map<ProxyTarget, Long> active = new HashMap<>();
        connections.forEach((place, of) ->
                target(place, snapshot, targets).ifPresent(target -> active.merge(target, of.active(), Long::sum)));
        MetricFamily family = MetricFamily.gauge(
                "lb_backend_connections", "Open connections to a backend through the proxy.", PROXY_TARGET);
        backends.all().forEach((target, backend) -> {
            if (target.endpoint().equals(targets.get(backend.index()))) { // 0 until the first connection
                family.add(active.getOrDefault(target, 0L), backend.labels());
            }
        });
        return family;
    }

    /** The proxy and the target that a place counts for; empty if one of them is no longer known. */
    private static Optional<ProxyTarget> target(Place place, Snapshot snapshot, Map<Integer, Endpoint> targets) {
        return Optional.ofNullable(snapshot.proxyNames().get(place.proxy()))
                .flatMap(proxy -> Optional.ofNullable(targets.get(place.target()))
                        .map(endpoint -> new ProxyTarget(proxy, endpoint)));
    }

    private MetricFamily opened(
            Snapshot snapshot, Map<Integer, Endpoint> targets, Map<Place, Connections> connections, Backends backends) {
        Map<ProxyTarget, Map<Place, long[]>> rows = new LinkedHashMap<>();
        backends.all().forEach((target, backend) -> {
            if (target.endpoint().equals(targets.get(backend.index()))) { // 0 until the first connection
                rows.put(target, Map.of(new Place(backend.proxy(), backend.index()), new long[1]));
            }
        });
        connections.forEach((place, of) -> target(place, snapshot, targets)
                .ifPresent(target ->
                        rows.merge(target, Map.of(place, new long[] {of.opened()}), TrafficMetrics::both)));
        MetricFamily family = MetricFamily.counter("lb_new_connections_total", "Connections opened.", PROXY_TARGET);
        openings.settle(rows)
                .forEach((target, row) -> family.add(row[0], Backends.labels(target.proxy(), target.endpoint())));
        return family;
    }

    private MetricFamily answers(Snapshot snapshot) {
        MetricFamily family = MetricFamily.histogram(
                "lb_backend_latency_seconds",
                "From a client's SYN to the backend's answer, as this host saw them; while statistics are kept.",
                TARGET);
        latencies.keep(new HashSet<>(snapshot.targets().values()));
        latencies
                .handshakes()
                .forEach((endpoint, times) -> family.add(times, endpoint.scopedAddress(), endpoint.portText()));
        return family;
    }
}
