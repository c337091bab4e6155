package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.admin.views.ViewJson;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import java.util.List;
import java.util.Optional;

record RateLimitRoutes(ManagedNode node) {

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
     * @param perSource the limit per client (per /64 for IPv6); null for no limit
     * @param perBackend the limit per target; null for no limit
     */
    record RateLimitsView(Optional<RateView> perSource, Optional<RateView> perBackend) {}

    List<Route> routes() {
        var limits = node.operations().rateLimits();
        return List.of(
                Route.get("rate-limits", "Get the rate limits").returns(RateLimitsView.class, _ -> view()),
                Route.post("rate-limits/source", "Limit new connections per client (per /64 for IPv6)")
                        .takes(Shape.config("Rate"))
                        .returns(RateLimitsView.class, request -> after(() -> limits.limitSources(rate(request)))),
                Route.post("rate-limits/backend", "Limit new connections per target")
                        .takes(Shape.config("Rate"))
                        .returns(RateLimitsView.class, request -> after(() -> limits.limitTargets(rate(request)))),
                Route.delete("rate-limits", "Remove all rate limits")
                        .returns(RateLimitsView.class, _ -> after(limits::clear)));
    }

    private RateLimitsView after(Runnable change) {
        change.run();
        return view();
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

    private RateLimitsView view() {
        RateLimits limits = node.operations().rateLimits().current();
        return new RateLimitsView(
                limits.perSource().map(RateView::of), limits.perTarget().map(RateView::of));
    }
}
