package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.ControlPlane.LoadBalancing;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Routes for the load-balancing algorithm, the rate limits, and switching connection statistics on or off. */
record BalanceRoutes(ManagedNode node) {

    /** @param weighted whether the least-connections algorithm takes the targets' configured weights into account */
    record LoadBalancingView(Algorithm algorithm, boolean weighted, long updateIntervalMs) {}

    record StatisticsView(boolean enabled) {}

    record RateView(int requestsPerSec, int burst, Rate.Count count) {

        static RateView of(Rate rate) {
            return new RateView(rate.perSecond(), rate.burst(), rate.count());
        }
    }

    record RateLimitsView(Optional<RateView> perSource, Optional<RateView> perBackend) {}

    List<Route> routes() {
        var limiting = node.operations().rateLimits();
        return List.of(
                Route.get("lb", "Get the load-balancing settings").returns(LoadBalancingView.class, _ -> view()),
                Route.post("lb/update", "No effect: least connections always uses current counts")
                        .returns(LoadBalancingView.class, _ -> view()),
                Route.put("statistics", "Enable or disable per-connection statistics")
                        .takes(Shape.of(StatisticsView.class))
                        .returns(StatisticsView.class, this::enable),
                Route.get("rate-limits", "Get the rate limits").returns(RateLimitsView.class, _ -> limits()),
                limitRoute("source", "Limit new connections per client (per /64 for IPv6)", limiting::limitSources),
                limitRoute("backend", "Limit new connections per target", limiting::limitTargets),
                Route.delete("rate-limits", "Remove all rate limits").returns(RateLimitsView.class, _ -> {
                    limiting.clear();
                    return limits();
                }));
    }

    private LoadBalancingView view() {
        LoadBalancing balancing = node.settings().control().loadBalancing();
        long intervalMs = balancing.updateInterval().toMillis();
        return new LoadBalancingView(balancing.algorithm(), balancing.weighted(), intervalMs);
    }

    private StatisticsView enable(Request request) {
        Fields fields = request.fields();
        boolean enabled = fields.flag("enabled");
        fields.close();
        node.operations().enableStatistics(enabled);
        return new StatisticsView(enabled);
    }

    private Route limitRoute(String kind, String summary, Consumer<Rate> setLimit) {
        return Route.post("rate-limits/" + kind, summary).takes("Rate").returns(RateLimitsView.class, request -> {
            Fields fields = request.fields();
            int perSecond = fields.requiredInt("requests-per-sec", 1, Rate.MAX);
            int burst = fields.requiredInt("burst", 1, Rate.MAX);
            Rate.Count count = fields.has("count") ? fields.oneOf("count", Rate.Count.values()) : Rate.Count.ATTEMPTS;
            fields.close();
            setLimit.accept(new Rate(perSecond, burst, count));
            return limits();
        });
    }

    private RateLimitsView limits() {
        RateLimits limits = node.operations().rateLimits().current();
        return new RateLimitsView(
                limits.perSource().map(RateView::of), limits.perTarget().map(RateView::of));
    }
}
