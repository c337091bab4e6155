package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.stats.DataPathCounts;
import io.weir.stats.HelloOutcome;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The metric of TLS hellos. A proxy with SNI routes has every outcome from the start, so that the first one shows in a rate. */
final class HelloMetrics {

    private static final List<HelloOutcome> OUTCOMES = List.of(HelloOutcome.values());

    private final DataPathCounts counts;
    private final MonotonicCounts<String, Integer> hellos = new MonotonicCounts<>(OUTCOMES.size());

    HelloMetrics(DataPathCounts counts) {
        this.counts = counts;
    }

    MetricFamily of(Snapshot snapshot) {
        Map<Integer, Map<HelloOutcome, Long>> counted = counts.hellos();
        Map<String, Map<Integer, long[]>> rows = new TreeMap<>();
        for (Snapshot.ProxyStatus status : snapshot.proxies()) {
            Map<HelloOutcome, Long> outcomes = counted.getOrDefault(status.number(), Map.of());
            // Counts outlast a proxy's last route. Left out meanwhile, they would be added twice with its next one.
            if (!status.proxy().sniRoutes().isEmpty() || !outcomes.isEmpty()) {
                long[] row = OUTCOMES.stream()
                        .mapToLong(outcome -> outcomes.getOrDefault(outcome, 0L))
                        .toArray();
                rows.put(status.proxy().name(), Map.of(status.number(), row));
            }
        }
        MetricFamily family = MetricFamily.counter(
                "lb_tls_hellos_total",
                "Connections to a proxy with SNI routes, by what their first bytes led to.",
                "proxy_name",
                "outcome");
        hellos.settle(rows).forEach((proxy, row) -> {
            for (int i = 0; i < row.length; i++) {
                family.add(row[i], proxy, OUTCOMES.get(i).text());
            }
        });
        return family;
    }
}
