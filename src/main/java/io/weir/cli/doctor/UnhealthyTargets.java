// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static io.weir.node.host.Finding.warning;

import io.weir.admin.views.TargetViews.TargetHealthView;
import io.weir.cli.client.NodeAddress;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.TargetRow;
import io.weir.model.AdminApi;
import io.weir.model.Desired;
import io.weir.model.Plural;
import io.weir.node.host.Finding;
import io.weir.policy.HealthTrack;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Reports the targets that fail their health checks. */
final class UnhealthyTargets {

    private static final int MAX_LISTED = 10;

    private UnhealthyTargets() {}

    /** @param reported the targets to skip because they were already reported, as (proxy name, target ID) pairs */
    static List<Finding> examine(Desired desired, Set<List<String>> reported) {
        AdminApi api = desired.settings().control().adminApi();
        if (!api.enabled() || desired.proxies().stream().noneMatch(proxy -> proxy.isChecked(desired.settings()))) {
            return List.of();
        }
        Map<List<String>, Finding> byTarget = new LinkedHashMap<>(); // deduplicates targets that are in several pools
        NodeClient node = new NodeClient(NodeAddress.of(api));
        for (TargetRow row : node.getAsync("health", TargetRow::parse).get()) {
            List<String> key = List.of(row.proxyName(), row.health().targetId());
            if (row.health().status() == HealthTrack.Status.UNHEALTHY && !reported.contains(key)) {
                byTarget.putIfAbsent(key, finding(row.proxyName(), row.health()));
            }
        }
        List<Finding> findings =
                new ArrayList<>(byTarget.values().stream().limit(MAX_LISTED).toList());
        if (byTarget.size() > MAX_LISTED) {
            findings.add(warning(Plural.of(byTarget.size() - MAX_LISTED, "more backend is", "more backends are")
                    + " unhealthy: 'weir health' lists all"));
        }
        return findings;
    }

    /** Builds the warning for a target that fails its health check. */
    private static Finding finding(String proxy, TargetHealthView target) {
        return warning("the backend " + target.targetId() + " of " + proxy + " fails its health check ("
                + target.lastError() + "): fix the backend, or correct its :health-check");
    }
}
