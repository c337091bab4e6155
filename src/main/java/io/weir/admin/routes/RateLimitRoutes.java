package io.weir.admin.routes;

import io.weir.admin.HttpErrors;
import io.weir.admin.ManagedNode;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import java.util.List;
import java.util.Optional;

/** Limits of new connections. */
record RateLimitRoutes(ManagedNode node) {

    /**
     * @param requestsPerSec new connections a second on average
     * @param burst new connections at once
     * @param count what counts: attempts, or completed handshakes alone
     */
    record RateView(int requestsPerSec, int burst, Rate.Count count) {

        static RateView of(Rate rate) {
            return new RateView(rate.perSecond(), rate.burst(), rate.count());
        }
    }

    /**
     * @param perSource limit of each client, IPv6 by /64; null: no limit
     * @param perBackend limit of each target; null: no limit
     */
    record RateLimitsView(Optional<RateView> perSource, Optional<RateView> perBackend) {}

    List<Route> routes() {
        var limits = node.operations().rateLimits();
        return List.of(
                Route.get("rate-limits", "Limits of new connections").returns(RateLimitsView.class, _ -> view()),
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
        List<String> words = known.stream().map(HttpErrors::kebab).toList();
        return known.get(words.indexOf(fields.oneOf("count", words)));
    }

    private RateLimitsView view() {
        RateLimits limits = node.operations().rateLimits().current();
        return new RateLimitsView(
                limits.perSource().map(RateView::of), limits.perTarget().map(RateView::of));
    }
}
