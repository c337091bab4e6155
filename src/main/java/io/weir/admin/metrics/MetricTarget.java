package io.weir.admin.metrics;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.ProxyTarget;
import io.weir.stats.DataPathCounts.Place;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A target of one proxy.
 *
 * @param index the target's index in the data path; 0 while it has none
 * @param labels the values of {@link #LABELS}. For a link-local target, {@code target_ip} includes the interface
 * @param checkLabels the values of {@link #CHECK_LABELS}
 */
record MetricTarget(ProxyStatus status, int index, Labels labels, Labels checkLabels) {

    static final String[] LABELS = {"proxy_name", "target_ip", "target_port"};
    static final String[] CHECK_LABELS = {"proxy_name", "target_id"};

    /** The targets of all proxies, sorted. A target that several routes of one proxy use is listed once. */
    static Map<ProxyTarget, MetricTarget> all(Snapshot snapshot) {
        Map<ProxyTarget, MetricTarget> all = new TreeMap<>();
        for (ProxyStatus status : snapshot.proxies()) {
            status.allTargets()
                    .forEach(target -> target.endpoint()
                            .ifPresent(endpoint -> all.computeIfAbsent(
                                    new ProxyTarget(status.proxy().name(), endpoint),
                                    key -> new MetricTarget(
                                            status,
                                            target.index(),
                                            labelsOf(key),
                                            new Labels(List.of(CHECK_LABELS), key.proxy(), endpoint.toString())))));
        }
        return new LinkedHashMap<>(all);
    }

    static Labels labelsOf(ProxyTarget target) {
        return new Labels(
                List.of(LABELS),
                target.proxy(),
                target.endpoint().scopedAddress(),
                target.endpoint().portText());
    }

    Place place() {
        return new Place(status.number(), index);
    }
}
