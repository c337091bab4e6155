package io.weir.admin.metrics;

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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** Connections, packets, bytes and response times. A removed target is still listed while it has connections. */
final class TrafficMetrics {

    private static final String[] PROXY_DIRECTED = {"proxy_name", "target_ip", "target_port", "direction"};

    private final Supplier<Snapshot> snapshots;
    private final DataPathCounts counts;
    private final Latencies latencies;
    private final MonotonicCounts<Endpoint, Integer> volumes = new MonotonicCounts<>(4);
    private final MonotonicCounts<ProxyTarget, Place> openedCounts = new MonotonicCounts<>(1);
    private final MonotonicCounts<ProxyTarget, Place> proxyVolumes = new MonotonicCounts<>(4);

    TrafficMetrics(Supplier<Snapshot> snapshots, DataPathCounts counts, Latencies latencies) {
        this.snapshots = snapshots;
        this.counts = counts;
        this.latencies = latencies;
    }

    /** Snapshots from before and after the counters were read. Comparing them shows which targets changed meanwhile. */
    private record Scrape(Snapshot snapshot, Snapshot later, Predicate<Endpoint> configured) {
        /** Whether this index refers to the same target in both snapshots. */
        boolean keptIndex(int index, Endpoint target) {
            return later.targets() == snapshot.targets()
                    || target.equals(later.targets().get(index));
        }

        boolean isConfigured(ProxyTarget target) {
            return configured.test(target.endpoint());
        }

        Optional<ProxyTarget> target(Place key) {
            String proxy = snapshot.proxyNames().get(key.proxy());
            Endpoint endpoint = snapshot.targets().get(key.target());
            return proxy == null || endpoint == null || !keptIndex(key.target(), endpoint)
                    ? Optional.empty()
                    : Optional.of(new ProxyTarget(proxy, endpoint));
        }
    }

    void addTo(Page page, Snapshot snapshot, MetricTargets targets) {
        Map<Integer, Traffic> traffic = counts.targets(snapshot.targets().keySet());
        Map<Place, Connections> connections = counts.connections();
        Map<Place, Traffic> byProxy = counts.trafficByProxy(snapshot.targets().keySet());
        Scrape scrape = new Scrape(snapshot, snapshots.get(), configured(snapshot));
        addTargetTraffic(page, scrape, targets, traffic);
        addProxyTraffic(page, scrape, byProxy);
        addConnections(page, scrape, targets, connections);
        MetricFamily handshakes = page.histogram(
                "lb_backend_latency_seconds",
                "Time from a client's SYN to the backend's reply. Measured only while statistics are enabled.",
                MetricTargets.SERVER);
        latencies.retainTargets(snapshot.targets().values());
        latencies
                .handshakes()
                .forEach((target, times) -> handshakes.add(
                        () -> times, new Labels(handshakes.labels(), target.scopedAddress(), target.portText())));
    }

    /** Returns a filter for statically configured targets. It rejects targets from files or SRV records. */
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

    private void addTargetTraffic(Page page, Scrape scrape, MetricTargets targets, Map<Integer, Traffic> traffic) {
        MetricFamily open = page.gauge("lb_connections_active", "Open connections per backend.", MetricTargets.SERVER);

        MetricFamily bytes =
                page.counter("lb_bytes_total", "Bytes transferred, with IP headers.", MetricTargets.SERVER_DIRECTED);
        MetricFamily packets = page.counter("lb_packets_total", "Packets transferred.", MetricTargets.SERVER_DIRECTED);
        for (MetricTargets.Server server : targets.servers()) {
            Map<Integer, long[]> rows = Map.of();
            long active = 0;
            for (Integer index : server.indices()) {
                Traffic count = traffic.get(index);
                if (count != null && scrape.keptIndex(index, server.endpoint())) {
                    rows = union(rows, Map.of(index, row(count)));
                    active += count.active();
                }
            }
            if (!rows.isEmpty()) {
                open.add(active, server.labels());
                long[] row = volumes.update(server.endpoint(), rows, scrape.configured.test(server.endpoint()));
                add(packets, bytes, row, server.forward(), server.reverse());
            }
        }
        volumes.endScrape();
    }

    private void addProxyTraffic(Page page, Scrape scrape, Map<Place, Traffic> traffic) {
        Map<ProxyTarget, Map<Place, long[]>> rows = new LinkedHashMap<>();
        traffic.forEach((key, count) -> scrape.target(key)
                .ifPresent(target -> rows.merge(target, Map.of(key, row(count)), TrafficMetrics::union)));
        // These two metrics have no samples for a target until it has had traffic.
        MetricFamily bytes = page.counter(
                "lb_backend_bytes_total", "Bytes transferred by the proxy, with IP headers.", PROXY_DIRECTED);
        MetricFamily packets =
                page.counter("lb_backend_packets_total", "Packets transferred by the proxy.", PROXY_DIRECTED);
        List<String> names = bytes.labels();
        proxyVolumes.updateAll(rows, scrape::isConfigured).forEach((target, row) -> {
            String address = target.endpoint().scopedAddress();
            String port = target.endpoint().portText();
            Labels forward = new Labels(names, target.proxy(), address, port, "forward");
            Labels reverse = new Labels(names, target.proxy(), address, port, "reverse");
            add(packets, bytes, row, forward, reverse);
        });
    }

    private void addConnections(Page page, Scrape scrape, MetricTargets targets, Map<Place, Connections> connections) {
        MetricFamily open =
                page.backendGauge("lb_backend_connections", "Open connections to a backend through the proxy.");
        MetricFamily opened = page.counter("lb_new_connections_total", "Connections opened.", MetricTargets.BACKEND);
        Map<ProxyTarget, Long> active = new HashMap<>();
        Map<ProxyTarget, Map<Place, long[]>> rows = new LinkedHashMap<>();
        connections.forEach((key, count) -> scrape.target(key).ifPresent(target -> {
            active.merge(target, count.active(), Long::sum);
            rows.merge(target, Map.of(key, new long[] {count.opened()}), TrafficMetrics::union);
        }));
        targets.backends().forEach((target, backend) -> {
            if (backend.index() != 0 && scrape.keptIndex(backend.index(), target.endpoint())) {
                open.add(active.getOrDefault(target, 0L), backend.labels());
                Map<Place, long[]> slots = Objects.requireNonNullElse(rows.remove(target), Map.of());
                opened.add(openedCounts.update(target, slots, scrape.isConfigured(target))[0], backend.labels());
            }
        });
        // The remaining rows belong to targets that have been removed. Publish their counters too.
        openedCounts
                .updateAll(rows, scrape::isConfigured)
                .forEach((target, row) -> opened.add(row[0], MetricTargets.labelsOf(target)));
    }

    private static long[] row(Traffic traffic) {
        Volume forward = traffic.forward();
        Volume reverse = traffic.reverse();
        return new long[] {forward.packets(), reverse.packets(), forward.bytes(), reverse.bytes()};
    }

    private static void add(MetricFamily packets, MetricFamily bytes, long[] row, Labels forward, Labels reverse) {
        packets.add(row[0], forward);
        packets.add(row[1], reverse);
        bytes.add(row[2], forward);
        bytes.add(row[3], reverse);
    }

    /**
     * Merges two maps. If both have a key, the value from {@code later} is used. Map.copyOf() makes the result use less
     * memory.
     */
    private static <S> Map<S, long[]> union(Map<S, long[]> earlier, Map<S, long[]> later) {
        if (earlier.isEmpty()) {
            return later;
        }
        Map<S, long[]> union = new HashMap<>(earlier);
        union.putAll(later);
        return Map.copyOf(union);
    }
}
