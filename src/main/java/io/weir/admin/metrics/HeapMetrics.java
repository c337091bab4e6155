package io.weir.admin.metrics;

import io.weir.model.Heap;
import java.util.List;

/** The metrics of the Java heap. */
final class HeapMetrics {

    private HeapMetrics() {}

    static List<MetricFamily> all() {
        Runtime runtime = Runtime.getRuntime();
        long free = runtime.freeMemory();
        long size = runtime.totalMemory();
        MetricFamily used = MetricFamily.gauge("lb_heap_used_bytes", "Java heap in use, garbage included.");
        used.add(size - free);
        MetricFamily committed = MetricFamily.gauge("lb_heap_committed_bytes", "Present size of the Java heap.");
        committed.add(size);
        MetricFamily limit = MetricFamily.gauge("lb_heap_limit_bytes", "Size to which the Java heap may grow.");
        limit.add(Heap.LIMIT);
        return List.of(used, committed, limit);
    }
}
