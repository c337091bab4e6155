package io.weir.admin.metrics;

import io.prometheus.client.Collector.Type;
import io.weir.admin.metrics.MetricFamily.Page;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.model.TargetSource;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Connections;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.DataPathCounts.Traffic;
import io.weir.stats.DataPathCounts.Volume;
import io.weir.stats.Latencies;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The traffic metrics: connections, packets, bytes and the targets' response times. A removed target is still listed
 * while it has connections.
 */
final class TrafficMetrics {

    private static final String[] TARGET = {"target_ip", "target_port"};
    private static final String[] DIRECTED = {"target_ip", "target_port", "direction"};

    private static final String[] PROXY_DIRECTED = {"proxy_name", "target_ip", "target_port", "direction"};
    private static final List<String> DIRECTIONS = List.of("forward", "reverse");

    private final Supplier<Snapshot> snapshots;
    private final DataPathCounts counts;
    private final Latencies latencies;
    private final MonotonicCounts<Endpoint, Integer> volumes = new MonotonicCounts<>(4);
    private final MonotonicCounts<ProxyTarget, Place> openings = new MonotonicCounts<>(1);
    private final MonotonicCounts<ProxyTarget, Place> proxyVolumes = new MonotonicCounts<>(4);

    /**
     * Creates the metrics. Each scrape calls {@code snapshots} before and after it reads the counters. If a target's
     * index was given to another target in between, the counters at that index are skipped.
     */
    TrafficMetrics(Supplier<Snapshot> snapshots, DataPathCounts counts, Latencies latencies) {
        this.snapshots = snapshots;
        this.counts = counts;
        this.latencies = latencies;
    }

    void addTo(Page page, Snapshot snapshot, Map<ProxyTarget, MetricTarget> backends) {
        Map<Integer, Traffic> traffic = counts.targets(snapshot.targets().keySet());
        Map<Place, Connections> connections = counts.connections();
        Map<Place, Traffic> byProxy = counts.trafficByProxy(snapshot.targets().keySet());
        Map<Integer, Endpoint> targets = snapshot.targetsStillIn(snapshots.get());
        Predicate<Endpoint> isConfigured = configured(snapshot);
        addTargetTraffic(page, targets, traffic, isConfigured);
        addProxyTraffic(page, snapshot, targets, byProxy, isConfigured);
        addProxyConnections(page, snapshot, targets, connections, backends, isConfigured);
        MetricFamily handshakes = page.add(
                "lb_backend_latency_seconds",
                Type.HISTOGRAM,
                "Time from a client's SYN to the backend's reply. Measured only while statistics are enabled.",
                TARGET);
        latencies.keep(new HashSet<>(snapshot.targets().values()));
        latencies
                .handshakes()
                .forEach((target, times) -> handshakes.add(() -> times, target.scopedAddress(), target.portText()));
    }

    /**
     * Returns a predicate that is true for configured targets, and false for targets discovered from a file or SRV
     * records. If no proxy uses discovery, the predicate accepts every target, even a removed one.
     */
    private static Predicate<Endpoint> configured(Snapshot snapshot) {
        if (snapshot.proxies().stream().noneMatch(status -> TargetSource.isUsedBy(status.proxy()))) {
            return _ -> true;
        }
        return snapshot.proxies().stream()
                .flatMap(Snapshot.ProxyStatus::allTargets)
                .filter(target -> TargetSource.of(target.target().destination()).isEmpty())
                .flatMap(target -> target.endpoint().stream())
                .collect(Collectors.toSet())::contains;
    }

    private void addTargetTraffic(
            Page page,
            Map<Integer, Endpoint> targets,
            Map<Integer, Traffic> traffic,
            Predicate<Endpoint> isConfigured) {
        Map<Endpoint, Map<Integer, long[]>> rows = LinkedHashMap.newLinkedHashMap(targets.size());
        List<Map.Entry<Integer, Endpoint>> sorted = new ArrayList<>(targets.entrySet());
        sorted.sort(Map.Entry.comparingByValue()); // cheap, because the list is nearly sorted already
        for (Map.Entry<Integer, Endpoint> target : sorted) {
            Traffic of = traffic.get(target.getKey());
            if (of != null) {
                rows.merge(target.getValue(), Map.of(target.getKey(), row(of)), TrafficMetrics::union);
            }
        }
        MetricFamily open = page.gauge("lb_connections_active", "Open connections per backend.", TARGET);

        MetricFamily bytes = page.counter("lb_bytes_total", "Bytes transferred, with IP headers.", DIRECTED);
        MetricFamily packets = page.counter("lb_packets_total", "Packets transferred.", DIRECTED);
        volumes.settle(rows, isConfigured).forEach((endpoint, row) -> {
            List<String> labels = List.of(endpoint.scopedAddress(), endpoint.portText());
            long active = 0;
            for (Integer index : rows.getOrDefault(endpoint, Map.of()).keySet()) {
                active += traffic.getOrDefault(index, Traffic.NONE).active();
            }
            open.add(active, labels);
            add(packets, bytes, row, labels);
        });
    }

    private void addProxyTraffic(
            Page page,
            Snapshot snapshot,
            Map<Integer, Endpoint> targets,
            Map<Place, Traffic> traffic,
            Predicate<Endpoint> isConfigured) {
        Map<ProxyTarget, Map<Place, long[]>> rows = new LinkedHashMap<>();
        traffic.forEach((place, of) -> target(place, snapshot, targets)
                .ifPresent(target -> rows.merge(target, Map.of(place, row(of)), TrafficMetrics::union)));
        // These two metrics omit a target until the target has had traffic.
        MetricFamily bytes = page.counter(
                "lb_backend_bytes_total", "Bytes transferred by the proxy, with IP headers.", PROXY_DIRECTED);
        MetricFamily packets =
                page.counter("lb_backend_packets_total", "Packets transferred by the proxy.", PROXY_DIRECTED);
        proxyVolumes
                .settle(rows, target -> isConfigured.test(target.endpoint()))
                .forEach((target, row) -> add(packets, bytes, row, MetricTarget.labelsOf(target)));
    }

    private void addProxyConnections(
            Page page,
            Snapshot snapshot,
            Map<Integer, Endpoint> targets,
            Map<Place, Connections> connections,
            Map<ProxyTarget, MetricTarget> backends,
            Predicate<Endpoint> isConfigured) {
        MetricFamily open = page.gauge(
                "lb_backend_connections", "Open connections to a backend through the proxy.", MetricTarget.LABELS);
        MetricFamily opened = page.counter("lb_new_connections_total", "Connections opened.", MetricTarget.LABELS);
        Map<ProxyTarget, Long> active = new HashMap<>();
        connections.forEach((place, of) ->
                target(place, snapshot, targets).ifPresent(target -> active.merge(target, of.active(), Long::sum)));
        Map<ProxyTarget, Map<Place, long[]>> rows = LinkedHashMap.newLinkedHashMap(backends.size());
        backends.forEach((target, backend) -> {
            if (target.endpoint().equals(targets.get(backend.index()))) { // report 0 for idle targets too
                open.add(active.getOrDefault(target, 0L), backend.labels());
                rows.put(target, Map.of(backend.place(), new long[1]));
            }
        });
        connections.forEach((place, of) -> target(place, snapshot, targets)
                .ifPresent(target ->
                        rows.merge(target, Map.of(place, new long[] {of.opened()}), TrafficMetrics::union)));
        openings.settle(rows, target -> isConfigured.test(target.endpoint())).forEach((target, row) -> {
            MetricTarget backend = backends.get(target);
            opened.add(row[0], backend == null ? MetricTarget.labelsOf(target) : backend.labels());
        });
    }

    private static long[] row(Traffic traffic) {
        Volume forward = traffic.forward();
        Volume reverse = traffic.reverse();
        return new long[] {forward.packets(), reverse.packets(), forward.bytes(), reverse.bytes()};
    }

    /** Adds one packet sample and one byte sample per traffic direction, from the counters in {@code row}. */
    private static void add(MetricFamily packets, MetricFamily bytes, long[] row, List<String> labels) {
        for (int i = 0; i < DIRECTIONS.size(); i++) {
            String[] words = labels.toArray(new String[labels.size() + 1]);
            words[labels.size()] = DIRECTIONS.get(i);
            List<String> directed = Arrays.asList(words);
            packets.add(row[i], directed);
            bytes.add(row[DIRECTIONS.size() + i], directed);
        }
    }

    /**
     * Merges two maps. The result stays in memory between scrapes and usually has only one entry. For one entry,
     * {@code Map.copyOf} needs a fifth of the memory of a HashMap.
     */
    private static <S> Map<S, long[]> union(Map<S, long[]> earlier, Map<S, long[]> later) {
        Map<S, long[]> union = new HashMap<>(earlier);
        union.putAll(later);
        return Map.copyOf(union);
    }

    /**
     * Converts the data path's proxy ID and target index to a proxy name and a target endpoint. Returns empty if the
     * proxy or target no longer exists.
     */
    private static Optional<ProxyTarget> target(Place place, Snapshot snapshot, Map<Integer, Endpoint> targets) {
        return Optional.ofNullable(snapshot.proxyNames().get(place.proxy()))
                .flatMap(proxy -> Optional.ofNullable(targets.get(place.target()))
                        .map(endpoint -> new ProxyTarget(proxy, endpoint)));
    }
}
