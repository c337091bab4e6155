// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A snapshot's targets, sorted and with encoded labels. Scrapes reuse them while the proxies and targets are unchanged.
 *
 * @param indices the data path's targets, by index
 */
record MetricTargets(
        List<ProxyStatus> proxies,
        Map<Integer, Endpoint> indices,
        Map<ProxyTarget, MetricTarget> backends,
        List<Server> servers) {

    static final String[] LABELS = {"target_ip", "target_port"};
    static final String[] DIRECTED = {"target_ip", "target_port", "direction"};

    /** A target regardless of its proxies, with its indices in the data path and its labels for each direction. */
    record Server(Endpoint endpoint, List<Integer> indices, Labels labels, Labels forward, Labels reverse) {}

    static MetricTargets of(Snapshot snapshot) {
        Map<Endpoint, List<Integer>> sorted = new TreeMap<>();
        snapshot.targets()
                .forEach((index, endpoint) -> sorted.computeIfAbsent(endpoint, _ -> new ArrayList<>(1))
                        .add(index));
        List<Server> servers = new ArrayList<>();
        List<String> plain = List.of(LABELS);
        List<String> directed = List.of(DIRECTED);
        sorted.forEach((endpoint, indices) -> {
            String address = endpoint.scopedAddress();
            String port = endpoint.portText();
            servers.add(new Server(
                    endpoint,
                    List.copyOf(indices),
                    new Labels(plain, address, port),
                    new Labels(directed, address, port, "forward"),
                    new Labels(directed, address, port, "reverse")));
        });
        return new MetricTargets(snapshot.proxies(), snapshot.targets(), MetricTarget.all(snapshot), servers);
    }

    boolean matches(Snapshot snapshot) {
        return snapshot.hasProxiesOf(proxies) && indices.equals(snapshot.targets());
    }
}
