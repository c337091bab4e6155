// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.render;

import io.weir.admin.routes.TargetRoutes.PoolsView;
import io.weir.admin.views.PoolViews.PoolTargetView;
import io.weir.admin.views.PoolViews.PoolView;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.admin.views.TargetViews.TargetHealthView;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.engine.CircuitStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** Fetches the summary of all pools. For older nodes without {@code GET pools}, it combines other API responses. */
final class PoolSummary {

    private PoolSummary() {}

    static Supplier<PoolsView> request(NodeClient node) {
        Supplier<PoolsView> pools = node.getAsync("pools", PoolsView.class);
        return () -> {
            try {
                return pools.get();
            } catch (CommandFailure e) {
                // Fall back only if the node is too old to have the "pools" endpoint. Such a node answers 404, for
                // which find() returns empty.
                if (e.exitCode() != ExitCode.FAILED || node.find("pools").isPresent()) {
                    throw e;
                }
                return ofOlderNode(node);
            }
        };
    }

    private static PoolsView ofOlderNode(NodeClient node) {
        Supplier<List<TargetRow>> health = node.getAsync("health", TargetRow::parse);
        Supplier<TrafficCounters> traffic = node.getAsync("traffic", TrafficCounters::parse);
        Supplier<List<CircuitView>> circuits = node.getAsync(
                "circuits", ViewReader.listOf(CircuitView.class, row -> row.state() != CircuitStatus.State.CLOSED));
        List<PoolView> pools = new ArrayList<>();
        for (List<TargetRow> rows : TargetRow.byPool(health.get()).values()) {
            TargetHealthView first = rows.getFirst().health();
            List<PoolTargetView> targets =
                    rows.stream().map(row -> summary(row, traffic.get())).toList();
            pools.add(new PoolView(rows.getFirst().proxyName(), first.source(), first.sniHostname(), targets));
        }
        return new PoolsView(pools, traffic.get().failures(), circuits.get());
    }

    private static PoolTargetView summary(TargetRow row, TrafficCounters traffic) {
        TargetHealthView target = row.health();
        return new PoolTargetView(
                target.targetId(),
                target.name(),
                row.foundIn(),
                target.status(),
                target.forced(),
                target.originalWeight(),
                target.effectiveWeight(),
                traffic.of(row.key()).map(counters -> counters.volume().active()),
                target.reason());
    }
}
