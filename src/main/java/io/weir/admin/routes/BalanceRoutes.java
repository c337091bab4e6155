package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.ControlPlane.LoadBalancing;
import java.util.List;

/** The load-balancing algorithm and the statistics of connections. */
final class BalanceRoutes {

    private final ManagedNode node;

    BalanceRoutes(ManagedNode node) {
        this.node = node;
    }

    /** @param weighted whether least-connections multiplies by the configured weight */
    record LoadBalancingView(Algorithm algorithm, boolean weighted, long updateIntervalMs) {}

    /** @param enabled whether flow events and totals of each connection are kept */
    record StatisticsView(boolean enabled) {}

    List<Route> routes() {
        return List.of(
                Route.get("lb", "How targets are chosen")
                        .answers(Shape.of(LoadBalancingView.class))
                        .by(request -> RouteResponse.ok(view())),
                Route.post("lb/update", "Changes nothing: least connections always compares the present connections")
                        .answers(Shape.of(LoadBalancingView.class))
                        .by(request -> RouteResponse.ok(view())),
                Route.put("statistics", "Keep statistics of every connection, or stop it")
                        .takes(Shape.of(StatisticsView.class))
                        .answers(Shape.of(StatisticsView.class))
                        .by(this::enable));
    }

    private LoadBalancingView view() {
        LoadBalancing balancing = ProxyRoutes.settings(node).control().loadBalancing();
        return new LoadBalancingView(
                balancing.algorithm(),
                balancing.weighted(),
                balancing.updateInterval().toMillis());
    }

    private RouteResponse enable(Request request) {
        Fields fields = request.fields();
        boolean enabled = fields.flag("enabled");
        fields.close();
        node.operations().enableStatistics(enabled);
        return RouteResponse.ok(new StatisticsView(enabled));
    }
}
