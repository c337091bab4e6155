// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Caches the sorted targets and their Prometheus labels until a proxy or target changes.
 *
 * @param indices the targets' addresses, keyed by their index in the data path
 */
record MetricTargets(
        List<ProxyStatus> proxies,
        Map<Integer, Endpoint> indices,
        Map<ProxyTarget, Backend> backends,
        List<Server> servers) {

    static final String[] SERVER = {"target_ip", "target_port"};
    static final String[] SERVER_DIRECTED = {"target_ip", "target_port", "direction"};
    static final String[] BACKEND = {"proxy_name", "target_ip", "target_port"};
    static final String[] CHECK = {"proxy_name", "target_id"};

    /** A target of one proxy. {@code index} is the target's index in the data path, or 0 while it has none. */
    record Backend(ProxyStatus status, int index, Labels labels, Labels checkLabels) {}

    /** A target whose metrics are summed over all proxies. {@code indices} lists its indices in the data path. */
    record Server(Endpoint endpoint, List<Integer> indices, Labels labels, Labels forward, Labels reverse) {}

    static MetricTargets of(Snapshot snapshot) {
        Map<Endpoint, List<Integer>> sorted = new TreeMap<>();
        snapshot.targets()
                .forEach((index, endpoint) -> sorted.computeIfAbsent(endpoint, _ -> new ArrayList<>(1))
                        .add(index));
        List<Server> servers = new ArrayList<>();
        List<String> plain = List.of(SERVER);
        List<String> directed = List.of(SERVER_DIRECTED);
        sorted.forEach((endpoint, indices) -> {
            String address = endpoint.scopedAddress();
            String port = endpoint.portText();
            Labels forward = new Labels(directed, address, port, "forward");
            Labels reverse = new Labels(directed, address, port, "reverse");
            servers.add(new Server(endpoint, List.copyOf(indices), new Labels(plain, address, port), forward, reverse));
        });
        return new MetricTargets(snapshot.proxies(), snapshot.targets(), backendsOf(snapshot), servers);
    }

    private static Map<ProxyTarget, Backend> backendsOf(Snapshot snapshot) {
        Map<ProxyTarget, Backend> sorted = new TreeMap<>();
        for (ProxyStatus status : snapshot.proxies()) {
            status.allTargets().filter(target -> target.endpoint().isPresent()).forEach(target -> {
                Endpoint endpoint = target.endpoint().orElseThrow();
                sorted.computeIfAbsent(new ProxyTarget(status.proxy().name(), endpoint), key -> {
                    Labels check = new Labels(List.of(CHECK), key.proxy(), endpoint.toString());
                    return new Backend(status, target.index(), labelsOf(key), check);
                });
            });
        }
        return new LinkedHashMap<>(sorted);
    }

    static Labels labelsOf(ProxyTarget target) {
        Endpoint endpoint = target.endpoint();
        return new Labels(List.of(BACKEND), target.proxy(), endpoint.scopedAddress(), endpoint.portText());
    }

    boolean matches(Snapshot snapshot) {
        return snapshot.hasProxiesOf(proxies) && indices.equals(snapshot.targets());
    }
}
