package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.stats.DataPathCounts.Place;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A target of one proxy.
 *
 * @param index the target's index in the data path; 0 while it has none
 * @param labels the values of {@link #LABELS}. For a link-local target, {@code target_ip} includes the interface
 */
record MetricTarget(ProxyStatus status, int index, List<String> labels) {

    static final String[] LABELS = {"proxy_name", "target_ip", "target_port"};

    /** The targets of all proxies, sorted. A target that several routes of one proxy use is listed once. */
    static Map<ProxyTarget, MetricTarget> all(Snapshot snapshot) {
        List<ProxyStatus> proxies = new ArrayList<>(snapshot.proxies());
        proxies.sort(Comparator.comparing(status -> status.proxy().name()));
        Map<ProxyTarget, MetricTarget> all =
                LinkedHashMap.newLinkedHashMap(snapshot.targets().size());
        for (ProxyStatus status : proxies) {
            Map<Endpoint, Integer> indices = new TreeMap<>();
            for (TargetStatus target : status.allTargets().toList()) {
                if (target.endpoint().isPresent()) {
                    indices.putIfAbsent(target.endpoint().get(), target.index());
                }
            }
            indices.forEach((endpoint, index) -> {
                ProxyTarget target = new ProxyTarget(status.proxy().name(), endpoint);
                all.put(target, new MetricTarget(status, index, labelsOf(target)));
            });
        }
        return all;
    }

    static List<String> labelsOf(ProxyTarget target) {
        return List.of(
                target.proxy(),
                target.endpoint().scopedAddress(),
                target.endpoint().portText());
    }

    Place place() {
        return new Place(status.number(), index);
    }
}
