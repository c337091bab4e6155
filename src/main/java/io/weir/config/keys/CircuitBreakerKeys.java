package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Reader;
import io.weir.config.schema.Structure;
import io.weir.model.CircuitBreaker;
import java.util.Optional;

public final class CircuitBreakerKeys {

    public static final Structure<CircuitBreaker> STRUCTURE = Structure.of(
                    "a circuit breaker is a map such as {:enabled true}",
                    CircuitBreaker.DEFAULT,
                    CircuitBreakerKeys::read)
            .named("CircuitBreaker");

    private CircuitBreakerKeys() {}

    private static Optional<CircuitBreaker> read(Keys<CircuitBreaker> keys) {
        Kind<Integer> errors = Kind.whole("error thresholds are", 1, 1_000_000);
        Kind<Integer> requests = Kind.whole("requests here are", 1, 1_000_000);
        return Optional.of(new CircuitBreaker(
                keys.key("enabled", "cut off targets with too many errors")
                        .optional(Kind.flag(), CircuitBreaker::enabled),
                keys.key("error-threshold", "errors in the window before it may open")
                        .optional(errors, CircuitBreaker::errorThreshold),
                keys.key("error-rate-threshold", "share of errors before it opens")
                        .optional(errorRate(), CircuitBreaker::errorRateThreshold),
                keys.key("half-open-requests", "new connections allowed while half-open")
                        .optional(requests, CircuitBreaker::halfOpenRequests),
                keys.key("reset-timeout-ms", "time from open to half-open")
                        .optional(Kind.millis(100, 3_600_000), CircuitBreaker::resetTimeout),
                keys.key("min-requests", "connections in the window before the rate counts")
                        .optional(requests, CircuitBreaker::minRequests),
                keys.key("window-size-ms", "how far back errors count")
                        .optional(Kind.millis(1000, 3_600_000), CircuitBreaker::window)));
    }

    private static Kind<Double> errorRate() {
        Reader<Double> reader = value -> {
            double rate = switch (value.edn()) {
                case Edn.Fraction fraction -> fraction.value();
                case Edn.Whole whole -> whole.value();
                default -> Double.NaN;
            };
            return rate > 0 && rate <= 1
                    ? Optional.of(rate)
                    : value.refuseFor("an error rate is above 0 and at most 1");
        };
        return Kind.of(reader, rate -> rate, () -> JsonSchema.type("number", "exclusiveMinimum", 0, "maximum", 1));
    }
}
