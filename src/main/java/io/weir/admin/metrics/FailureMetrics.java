// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.stats.DataPathCounts;
import io.weir.stats.FailureCount;
import java.util.List;

/** The connections that did not come about. */
final class FailureMetrics {

    private FailureMetrics() {}

    static List<MetricFamily> of(Snapshot snapshot, DataPathCounts counts) {
        MetricFamily failed = MetricFamily.counter(
                "lb_failed_connections_total",
                "Connections that did not come about, by why; without a backend if they got none.",
                "proxy_name",
                "target_ip",
                "target_port",
                "failure");
        for (FailureCount count : FailureCount.of(counts, snapshot.proxyNames(), snapshot.targets())) {
            failed.add(
                    count.connections(),
                    count.proxy(),
                    count.target().map(Endpoint::scopedAddress).orElse(""),
                    count.target().map(Endpoint::portText).orElse(""),
                    count.failure().text());
        }
        MetricFamily omitted = MetricFamily.counter(
                "lb_failed_connections_omitted_total",
                "Failed connections that were counted, but neither listed nor logged.");
        omitted.add(counts.failuresOmitted());
        return List.of(failed, omitted);
    }
}
