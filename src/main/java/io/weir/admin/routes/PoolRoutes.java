// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.admin.routes.TrafficRoutes.FailureView;
import io.weir.admin.views.PoolViews;
import io.weir.admin.views.PoolViews.PoolView;
import io.weir.admin.views.TargetViews;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.engine.CircuitStatus;
import io.weir.engine.Snapshot;
import java.util.List;

/** The HTTP route for the summary of all pools that {@code weir status} prints. */
public record PoolRoutes(ManagedNode node) {

    /**
     * @param failures nonzero counts of failed connections
     * @param circuits the circuits that are not closed
     */
    public record PoolsView(List<PoolView> pools, List<FailureView> failures, List<CircuitView> circuits) {}

    List<Route> routes() {
        return List.of(Route.get("pools", "Get a summary of all targets: weights, health and open connections")
                .returns(PoolsView.class, _ -> pools())
                .withRowMemory());
    }

    private PoolsView pools() {
        Snapshot snapshot = node.operations().status();
        return new PoolsView(PoolViews.of(snapshot, node), FailureView.all(node.diagnosis()), circuits(snapshot));
    }

    private List<CircuitView> circuits(Snapshot snapshot) {
        if (snapshot.conditions().circuits().isEmpty()) {
            return List.of(); // all circuits are closed, so there is no need to visit each target
        }
        return node.operations().circuits().list().stream()
                .filter(circuit -> circuit.state() != CircuitStatus.State.CLOSED)
                .map(TargetViews::of)
                .toList();
    }
}
