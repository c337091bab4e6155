package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.admin.views.ViewJson;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.ControlPlane.LoadBalancing;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import java.util.List;
import java.util.Optional;

/** Routes for the load-balancing algorithm, the rate limits, and switching connection statistics on or off. */
record BalanceRoutes(ManagedNode node) {

    /** @param weighted whether the least-connections algorithm takes the targets' configured weights into account */
    record LoadBalancingView(Algorithm algorithm, boolean weighted, long updateIntervalMs) {}

    /** @param enabled whether flow events and per-connection totals are recorded */
    record StatisticsView(boolean enabled) {}

    /**
     * @param requestsPerSec the average number of new connections per second
     * @param burst the number of new connections allowed at once
     * @param count whether attempts or only completed handshakes are counted
     */
    record RateView(int requestsPerSec, int burst, Rate.Count count) {

        static RateView of(Rate rate) {
            return new RateView(rate.perSecond(), rate.burst(), rate.count());
        }
    }

    /**
     * @param perSource the limit per client (per /64 for IPv6); empty (null in JSON) for no limit
     * @param perBackend the limit per target; empty (null in JSON) for no limit
     */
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
                Route.post("rate-limits/source", "Limit new connections per client (per /64 for IPv6)")
                        .takes(Shape.config("Rate"))
                        .returns(RateLimitsView.class, request -> after(() -> limiting.limitSources(rate(request)))),
                Route.post("rate-limits/backend", "Limit new connections per target")
                        .takes(Shape.config("Rate"))
                        .returns(RateLimitsView.class, request -> after(() -> limiting.limitTargets(rate(request)))),
                Route.delete("rate-limits", "Remove all rate limits")
                        .returns(RateLimitsView.class, _ -> after(limiting::clear)));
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

    private RateLimitsView after(Runnable change) {
        change.run();
        return limits();
    }

    private static Rate rate(Request request) {
        Fields fields = request.fields();
        int perSecond = fields.requiredWhole("requests-per-sec", 1, Rate.MAX);
        int burst = fields.requiredWhole("burst", 1, Rate.MAX);
        Rate.Count count = fields.has("count") ? count(fields) : Rate.Count.ATTEMPTS;
        fields.close();
        return new Rate(perSecond, burst, count);
    }

    private static Rate.Count count(Fields fields) {
        List<Rate.Count> known = List.of(Rate.Count.values());
        List<String> words = known.stream().map(ViewJson::kebab).toList();
        return known.get(words.indexOf(fields.oneOf("count", words)));
    }

    private RateLimitsView limits() {
        RateLimits limits = node.operations().rateLimits().current();
        return new RateLimitsView(
                limits.perSource().map(RateView::of), limits.perTarget().map(RateView::of));
    }
}
