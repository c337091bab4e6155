// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.model.Proxy;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Place;
import java.util.List;
import java.util.Map;

/** The source ports of proxies that translate the source. Each target has all ports of each source address to itself. */
final class SourcePortMetrics {

    private static final String[] LABELS = {"proxy_name", "target_ip", "target_port"};

    private SourcePortMetrics() {}

    static List<MetricFamily> of(Snapshot snapshot, Backends backends, DataPathCounts counts) {
        MetricFamily used = MetricFamily.gauge(
                "lb_source_ports_used", "Source ports that established connections to a backend have.", LABELS);
        MetricFamily limit = MetricFamily.gauge(
                "lb_source_ports_limit", "Source ports that this node can give to connections to a backend.", LABELS);
        if (snapshot.proxies().stream().anyMatch(status -> status.proxy().translatesSource())) {
            Map<Place, Long> ports = counts.sourcePorts();
            long perAddress = counts.sourcePortsPerAddress();
            backends.all().forEach((target, backend) -> {
                Proxy proxy = backend.status().proxy();
                if (proxy.translatesSource()) {
                    long addresses = proxy.sourceAddresses(snapshot.settings().orElseThrow()).stream()
                            .filter(source -> source.family()
                                    == target.endpoint().address().family())
                            .count();
                    used.add(ports.getOrDefault(new Place(backend.proxy(), backend.index()), 0L), backend.labels());
                    limit.add(Math.max(1, addresses) * perAddress, backend.labels());
                }
            });
        }
        return List.of(used, limit);
    }
}
