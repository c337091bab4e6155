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
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The traffic metrics: connections, packets, bytes and the targets' response times. A removed target is still listed
 * while it has connections.
 */
final class TrafficMetrics {

    private static final String[] PROXY_DIRECTED = {"proxy_name", "target_ip", "target_port", "direction"};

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

    void addTo(Page page, Snapshot snapshot, MetricTargets sorted) {
        Map<Integer, Traffic> traffic = counts.targets(snapshot.targets().keySet());
        Map<Place, Connections> connections = counts.connections();
        Map<Place, Traffic> byProxy = counts.trafficByProxy(snapshot.targets().keySet());
        Map<Integer, Endpoint> targets = snapshot.targetsStillIn(snapshots.get());
        Predicate<Endpoint> isConfigured = configured(snapshot);
        addTargetTraffic(page, sorted.servers(), targets, traffic, isConfigured);
        addProxyTraffic(page, snapshot, targets, byProxy, isConfigured);
        addProxyConnections(page, snapshot, targets, connections, sorted.backends(), isConfigured);
        MetricFamily handshakes = page.add(
                "lb_backend_latency_seconds",
                Type.HISTOGRAM,
                "Time from a client's SYN to the backend's reply. Measured only while statistics are enabled.",
                MetricTargets.LABELS);
        latencies.keep(new HashSet<>(snapshot.targets().values()));
        latencies
                .handshakes()
                .forEach((target, times) -> handshakes.add(
                        () -> times, new Labels(handshakes.labels(), target.scopedAddress(), target.portText())));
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
            List<MetricTargets.Server> servers,
            Map<Integer, Endpoint> targets,
            Map<Integer, Traffic> traffic,
            Predicate<Endpoint> isConfigured) {
        MetricFamily open = page.gauge("lb_connections_active", "Open connections per backend.", MetricTargets.LABELS);

        MetricFamily bytes =
                page.counter("lb_bytes_total", "Bytes transferred, with IP headers.", MetricTargets.DIRECTED);
        MetricFamily packets = page.counter("lb_packets_total", "Packets transferred.", MetricTargets.DIRECTED);
        for (MetricTargets.Server server : servers) {
            Map<Integer, long[]> rows = Map.of();
            long active = 0;
            for (Integer index : server.indices()) {
                Traffic of = traffic.get(index);
                if (of != null && targets.containsKey(index)) {
                    rows = union(rows, Map.of(index, row(of)));
                    active += of.active();
                }
            }
            if (!rows.isEmpty()) {
                open.add(active, server.labels());
                long[] row = volumes.update(server.endpoint(), rows, isConfigured.test(server.endpoint()));
                add(packets, bytes, row, server.forward(), server.reverse());
            }
        }
        volumes.endScrape();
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
                .forEach((target, row) ->
                        add(packets, bytes, row, labels(target, "forward"), labels(target, "reverse")));
    }

    private static Labels labels(ProxyTarget target, String direction) {
        Endpoint endpoint = target.endpoint();
        return new Labels(
                List.of(PROXY_DIRECTED), target.proxy(), endpoint.scopedAddress(), endpoint.portText(), direction);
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
        Map<ProxyTarget, Map<Place, long[]>> rows = new LinkedHashMap<>();
        connections.forEach((place, of) -> target(place, snapshot, targets).ifPresent(target -> {
            active.merge(target, of.active(), Long::sum);
            rows.merge(target, Map.of(place, new long[] {of.opened()}), TrafficMetrics::union);
        }));
        backends.forEach((target, backend) -> {
            if (target.endpoint().equals(targets.get(backend.index()))) { // report 0 for idle targets too
                open.add(active.getOrDefault(target, 0L), backend.labels());
                Map<Place, long[]> own = Objects.requireNonNullElse(rows.remove(target), Map.of());
                opened.add(openings.update(target, own, isConfigured.test(target.endpoint()))[0], backend.labels());
            }
        });
        // The remaining rows belong to removed targets. This call also ends the scrape for the targets above.
        openings.settle(rows, target -> isConfigured.test(target.endpoint()))
                .forEach((target, row) -> opened.add(row[0], MetricTarget.labelsOf(target)));
    }

    private static long[] row(Traffic traffic) {
        Volume forward = traffic.forward();
        Volume reverse = traffic.reverse();
        return new long[] {forward.packets(), reverse.packets(), forward.bytes(), reverse.bytes()};
    }

    /** Adds one packet sample and one byte sample per traffic direction, from the counters in {@code row}. */
    private static void add(MetricFamily packets, MetricFamily bytes, long[] row, Labels forward, Labels reverse) {
        packets.add(row[0], forward);
        packets.add(row[1], reverse);
        bytes.add(row[2], forward);
        bytes.add(row[3], reverse);
    }

    /**
     * Merges two maps. The result stays in memory between scrapes and usually has only one entry. For one entry,
     * {@code Map.copyOf} needs a fifth of the memory of a HashMap.
     */
    private static <S> Map<S, long[]> union(Map<S, long[]> earlier, Map<S, long[]> later) {
        if (earlier.isEmpty()) {
            return later;
        }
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
