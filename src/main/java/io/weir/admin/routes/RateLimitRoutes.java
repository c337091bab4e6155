package io.weir.admin.routes;

import io.weir.admin.HttpErrors;
import io.weir.admin.ManagedNode;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import java.util.List;
import java.util.Optional;

/** Limits of new connections. */
final class RateLimitRoutes {

    private final ManagedNode node;

    RateLimitRoutes(ManagedNode node) {
        this.node = node;
    }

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
        return List.of(
                Route.get("rate-limits", "Limits of new connections")
                        .answers(Shape.of(RateLimitsView.class))
                        .by(request -> RouteResponse.ok(view())),
                Route.post("rate-limits/source", "Limits the new connections of each client, IPv6 by /64")
                        .takes(Shape.config("Rate"))
                        .answers(Shape.of(RateLimitsView.class))
                        .by(request -> {
                            node.operations().rateLimits().limitSources(rate(request));
                            return RouteResponse.ok(view());
                        }),
                Route.post("rate-limits/backend", "Limits the new connections to each target")
                        .takes(Shape.config("Rate"))
                        .answers(Shape.of(RateLimitsView.class))
                        .by(request -> {
                            node.operations().rateLimits().limitTargets(rate(request));
                            return RouteResponse.ok(view());
                        }),
                Route.delete("rate-limits", "Takes all limits of new connections away")
                        .answers(Shape.of(RateLimitsView.class))
                        .by(request -> {
                            node.operations().rateLimits().clear();
                            return RouteResponse.ok(view());
                        }));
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
