package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The targets of all proxies in one snapshot. A target that is in several groups of a proxy is listed once for this proxy. Sorted. */
record Backends(Map<ProxyTarget, Backend> all) {

    /**
     * @param proxy the proxy's number
     * @param index the target's index; 0 while it has none
     * @param labels the values of {@code proxy_name}, {@code target_ip} and {@code target_port}
     */
    record Backend(ProxyStatus status, int proxy, int index, List<String> labels) {}

    static Backends of(Snapshot snapshot) {
        Map<ProxyTarget, Backend> all = new TreeMap<>();
        for (ProxyStatus status : snapshot.proxies()) {
            status.allTargets()
                    .forEach(target -> target.endpoint()
                            .ifPresent(endpoint -> all.putIfAbsent(
                                    new ProxyTarget(status.proxy().name(), endpoint),
                                    new Backend(
                                            status,
                                            status.number(),
                                            target.index(),
                                            labels(status.proxy().name(), endpoint)))));
        }
        return new Backends(Collections.unmodifiableMap(new LinkedHashMap<>(all)));
    }

    static List<String> labels(String proxy, Endpoint target) {
        return List.of(proxy, target.scopedAddress(), target.portText());
    }
}
