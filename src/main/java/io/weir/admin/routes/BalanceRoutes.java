package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.ControlPlane.LoadBalancing;
import java.util.List;

/** Routes for the load-balancing algorithm and for switching connection statistics on or off. */
record BalanceRoutes(ManagedNode node) {

    /** @param weighted whether the least-connections algorithm takes the targets' configured weights into account */
    record LoadBalancingView(Algorithm algorithm, boolean weighted, long updateIntervalMs) {}

    /** @param enabled whether flow events and per-connection totals are recorded */
    record StatisticsView(boolean enabled) {}

    List<Route> routes() {
        return List.of(
                Route.get("lb", "Get the load-balancing settings").returns(LoadBalancingView.class, _ -> view()),
                Route.post("lb/update", "No effect: least connections always uses current counts")
                        .returns(LoadBalancingView.class, _ -> view()),
                Route.put("statistics", "Enable or disable per-connection statistics")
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
