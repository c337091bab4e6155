package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.ControlPlane.LoadBalancing;
import java.util.List;

/** The load-balancing algorithm and the statistics of connections. */
record BalanceRoutes(ManagedNode node) {

    /** @param weighted whether least-connections multiplies by the configured weight */
    record LoadBalancingView(Algorithm algorithm, boolean weighted, long updateIntervalMs) {}

    /** @param enabled whether flow events and totals of each connection are kept */
    record StatisticsView(boolean enabled) {}

    List<Route> routes() {
        return List.of(
                Route.get("lb", "How targets are chosen").returns(LoadBalancingView.class, _ -> view()),
                Route.post("lb/update", "Changes nothing: least connections always compares the present connections")
                        .returns(LoadBalancingView.class, _ -> view()),
                Route.put("statistics", "Keep statistics of every connection, or stop it")
                        .takes(Shape.of(StatisticsView.class))
                        .returns(StatisticsView.class, this::enable));
    }

    private LoadBalancingView view() {
        LoadBalancing balancing = node.settings().control().loadBalancing();
        return new LoadBalancingView(
                balancing.algorithm(),
                balancing.weighted(),
                balancing.updateInterval().toMillis());
    }

    private StatisticsView enable(Request request) {
        Fields fields = request.fields();
        boolean enabled = fields.flag("enabled");
        fields.close();
        node.operations().enableStatistics(enabled);
        return new StatisticsView(enabled);
    }
}
