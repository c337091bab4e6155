package io.weir.model;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The settings of a health check.
 *
 * @param type the kind of check
 * @param path of the HTTP request
 * @param interval between two checks
 * @param timeout of one check, not above the interval
 * @param healthyThreshold how many successes in a row make the target healthy
 * @param unhealthyThreshold how many failures in a row make the target unhealthy
 * @param expectedCodes the HTTP statuses that count as a success
 * @param host the Host header and TLS name; empty for those of the target
 * @param port the port to check; empty for that of the target
 * @param verifyTls whether a certificate must be valid
 */
public record HealthCheck(
        Type type,
        String path,
        Duration interval,
        Duration timeout,
        int healthyThreshold,
        int unhealthyThreshold,
        List<Integer> expectedCodes,
        Optional<String> host,
        Optional<Integer> port,
        boolean verifyTls) {

    public enum Type {
        TCP,
        HTTP,
        HTTPS,
        NONE
    }

    public static final HealthCheck DEFAULT = new HealthCheck(
            Type.TCP,
            "/health",
            Duration.ofSeconds(10),
            Duration.ofSeconds(3),
            2,
            3,
            List.of(200, 201, 202, 204),
            Optional.empty(),
            Optional.empty(),
            false);

    public HealthCheck {
        expectedCodes = AnnotatedList.copyOf(expectedCodes);
    }
}
