package io.weir.admin.metrics;

import io.weir.stats.DataPathCounts;
import java.util.List;
import java.util.TreeMap;

/** The metrics of the data path: packets by reason, and how full its tables are. */
final class DataPathMetrics {

    private final DataPathCounts counts;

    DataPathMetrics(DataPathCounts counts) {
        this.counts = counts;
    }

    List<MetricFamily> all() {
        MetricFamily verdicts = MetricFamily.counter(
                "lb_verdicts_total",
                "Packets that were not plainly forwarded, by what became of them and why.",
                "verdict",
                "reason");
        counts.verdicts().forEach(of -> verdicts.add(of.packets(), of.verdict(), of.reason()));
        MetricFamily entries = MetricFamily.gauge("lb_table_entries", "Entries of a table of the data path.", "table");
        MetricFamily capacity =
                MetricFamily.gauge("lb_table_capacity", "Entries a table of the data path has room for.", "table");
        new TreeMap<>(counts.tables()).forEach((name, table) -> {
            entries.add(table.entries(), name);
            capacity.add(table.capacity(), name);
        });
        MetricFamily lost =
                MetricFamily.counter("lb_events_lost_total", "Connection events that found their buffer full.");
        lost.add(counts.eventsLost());
        return List.of(verdicts, entries, capacity, lost);
    }
}
