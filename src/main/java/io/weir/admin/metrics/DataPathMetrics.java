package io.weir.admin.metrics;

import io.weir.admin.metrics.MetricFamily.Page;
import io.weir.admin.metrics.MetricTargets.Backend;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.FailureCount;
import io.weir.stats.HelloOutcome;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

final class DataPathMetrics {

    private static final List<HelloOutcome> OUTCOMES = List.of(HelloOutcome.values());

    private final DataPathCounts counts;
    private final MonotonicCounts<String, Integer> hellos = new MonotonicCounts<>(OUTCOMES.size());

    DataPathMetrics(DataPathCounts counts) {
        this.counts = counts;
    }

    void addTo(Page page, Snapshot snapshot, Map<ProxyTarget, Backend> backends) {
        MetricFamily verdicts = page.counter(
                "lb_verdicts_total", "Packets not forwarded normally, by verdict and reason.", "verdict", "reason");
        // Publish a time series for every value of the label "reason", even if its count is still 0.
        counts.verdicts().forEach(count -> verdicts.add(count.packets(), count.verdict(), count.reason()));
        MetricFamily entries = page.gauge("lb_table_entries", "Entries in a data path table.", "table");
        MetricFamily capacity = page.gauge("lb_table_capacity", "Capacity of a data path table.", "table");
        new TreeMap<>(counts.tables()).forEach((name, table) -> {
            entries.add(table.entries(), name);
            capacity.add(table.capacity(), name);
        });
        page.counter("lb_events_lost_total", "Connection events lost because the buffer was full.")
                .add(counts.eventsLost());
        addHellos(page, snapshot);
        addSourcePorts(page, snapshot, backends);
        addFailures(page, snapshot);
    }

    /** Adds the TLS ClientHello counters. Includes zeros, so that Prometheus sees each counter's first increment. */
    private void addHellos(Page page, Snapshot snapshot) {
        Map<Integer, Map<HelloOutcome, Long>> byProxy = counts.hellos();
        Map<String, Map<Integer, long[]>> rows = new TreeMap<>();
        for (Snapshot.ProxyStatus status : snapshot.proxies()) {
            Map<HelloOutcome, Long> outcomes = byProxy.getOrDefault(status.number(), Map.of());
            // Publish existing counts even if the proxy no longer has SNI routes. If the counts vanished and later
            // reappeared, Prometheus would report a false spike.
            if (!status.proxy().sniRoutes().isEmpty() || !outcomes.isEmpty()) {
                long[] row = OUTCOMES.stream()
                        .mapToLong(outcome -> outcomes.getOrDefault(outcome, 0L))
                        .toArray();
                rows.put(status.proxy().name(), Map.of(status.number(), row));
            }
        }
        String help = "Connections to a proxy with SNI routes, by the result of reading their TLS hello.";
        MetricFamily family = page.counter("lb_tls_hellos_total", help, "proxy_name", "outcome");
        hellos.updateAll(rows).forEach((proxy, row) -> {
            for (int i = 0; i < row.length; i++) {
                family.add(row[i], proxy, OUTCOMES.get(i).text());
            }
        });
    }

    /** Adds the metrics of NAT source port usage. The ports of {@code :per-datagram} traffic are not counted. */
    private void addSourcePorts(Page page, Snapshot snapshot, Map<ProxyTarget, Backend> backends) {
        MetricFamily used =
                page.backendGauge("lb_source_ports_used", "Source ports used by established connections to a backend.");
        MetricFamily limit =
                page.backendGauge("lb_source_ports_limit", "Source ports that this node can allocate for a backend.");
        if (snapshot.proxies().stream().noneMatch(status -> status.proxy().translatesSource())) {
            return;
        }
        Map<Place, Long> ports = counts.sourcePorts();
        long perAddress = counts.sourcePortsPerAddress();
        backends.forEach((target, backend) -> {
            Proxy proxy = backend.status().proxy();
            if (proxy.translatesSource()) {
                long addresses = proxy.sourceAddresses(snapshot.settings().orElseThrow()).stream()
                        .filter(source ->
                                source.family() == target.endpoint().address().family())
                        .count();
                Place key = new Place(backend.status().number(), backend.index());
                used.add(ports.getOrDefault(key, 0L), backend.labels());
                limit.add(Math.max(1, addresses) * perAddress, backend.labels());
            }
        });
    }

    private void addFailures(Page page, Snapshot snapshot) {
        String help = "Failed connection attempts, by cause. The target labels are empty if no backend was chosen.";
        MetricFamily failed =
                page.counter("lb_failed_connections_total", help, "proxy_name", "target_ip", "target_port", "failure");
        for (FailureCount count : FailureCount.of(counts, snapshot)) {
            String ip = count.target().map(Endpoint::scopedAddress).orElse("");
            String port = count.target().map(Endpoint::portText).orElse("");
            String failure = count.failure().text();
            failed.add(count.connections(), count.proxy(), ip, port, failure);
        }
        page.counter("lb_failed_connections_omitted_total", "Failed connections counted but not listed or logged.")
                .add(counts.failuresOmitted());
    }
}
