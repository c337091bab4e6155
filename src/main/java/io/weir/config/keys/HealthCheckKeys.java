package io.weir.config.keys;

import io.weir.config.schema.HostName;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.HealthCheck;
import java.util.List;
import java.util.Optional;

/** The keys of {@code :health-check} and {@code :health-check-defaults}. */
public final class HealthCheckKeys {

    private static final Kind<HealthCheck.Type> TYPE = Kind.oneOf(HealthCheck.Type.class);
    private static final Kind<String> PATH = Kind.text("/\\S*", "a path begins with /");

    public static final Structure<HealthCheck> STRUCTURE = Structure.of(
                    "a health check is a map such as {:type :tcp}", HealthCheck.DEFAULT, HealthCheckKeys::read)
            .named("HealthCheck");

    private HealthCheckKeys() {}

    private static Optional<HealthCheck> read(Keys<HealthCheck> keys) {
        Kind<Integer> thresholds = Kind.whole("thresholds are", 1, 10);
        HealthCheck check = new HealthCheck(
                keys.key("type", "how a target is checked").optional(TYPE, HealthCheck::type),
                keys.key("path", "of the HTTP request").optional(PATH, HealthCheck::path),
                keys.key("interval-ms", "between two checks")
                        .optional(Kind.millis(1000, 300_000), HealthCheck::interval),
                keys.key("timeout-ms", "of one check, not above the interval")
                        .optional(Kind.millis(100, 60_000), HealthCheck::timeout),
                keys.key("healthy-threshold", "successes in a row").optional(thresholds, HealthCheck::healthyThreshold),
                keys.key("unhealthy-threshold", "failures in a row")
                        .optional(thresholds, HealthCheck::unhealthyThreshold),
                keys.key("expected-codes", "HTTP statuses that are a success")
                        .optional(codes(), HealthCheck::expectedCodes),
                keys.key("host", "Host header, sent as it is written; without a port, also the TLS name")
                        .inherited(
                                Kind.parsed(HostName::requireHeader, "write the Host header as a string"),
                                "the target's",
                                HealthCheck::host),
                keys.key("port", "where to check").inherited(Kind.port(), "the target's", HealthCheck::port),
                keys.key("verify-tls", "whether a certificate must be valid")
                        .optional(Kind.flag(), HealthCheck::verifyTls));
        keys.close();
        if (check.timeout().compareTo(check.interval()) > 0) {
            return keys.refuse(
                    "timeout-ms",
                    check.timeout().toMillis() + " is above the interval; a timeout is at most the interval-ms, here "
                            + check.interval().toMillis());
        }
        return Optional.of(check);
    }

    private static Kind<List<Integer>> codes() {
        String allowed = "write a vector of HTTP codes, at least one";
        return Kind.atLeastOne(Kind.vectorOf(Kind.whole("HTTP codes are", 100, 599), allowed), allowed);
    }
}
