package io.weir.model;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The settings of a health check.
 *
 * @param type the kind of check
 * @param path of the HTTP request
 * @param interval between two checks
 * @param timeout the time limit of one check; it may exceed the interval, and the checks of a target never overlap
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
        NONE,
        TLS,
        UDP,
        DNS,
        MYSQL,
        POSTGRES,
        REDIS,
        SMTP,
        PING,
        COMMAND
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

    /** They are attached to {@link #expectedCodes()}, see {@link AnnotatedList}. */
    public CheckOptions options() {
        return AnnotatedList.note(expectedCodes, CheckOptions.NONE);
    }

    public HealthCheck with(CheckOptions options) {
        return withCodes(AnnotatedList.of(expectedCodes, options, CheckOptions.NONE));
    }

    /** Whether the check begins with a PROXY header. Empty for the default: a header is sent if the proxy sends one and the check uses the target's port. */
    public Optional<Boolean> proxyProtocol() {
        return AnnotatedList.note(expectedCodes, Optional.empty());
    }

    public HealthCheck withProxyProtocol(Optional<Boolean> sendsHeader) {
        return withCodes(AnnotatedList.of(expectedCodes, sendsHeader, Optional.empty()));
    }

    /** @param codes with the notes that the new check has */
    public HealthCheck withCodes(List<Integer> codes) {
        return new HealthCheck(
                type, path, interval, timeout, healthyThreshold, unhealthyThreshold, codes, host, port, verifyTls);
    }

    /** Whether it asks a port of the target. */
    public boolean needsPort() {
        return switch (type) {
            case TCP, HTTP, HTTPS, TLS, UDP, DNS, MYSQL, POSTGRES, REDIS, SMTP -> true;
            case NONE, PING, COMMAND -> false;
        };
    }

    /** Everything that tells one check from another, as text that is the same in each process. Without options it is that of earlier versions. */
    public String identity() {
        return withCodes(expectedCodes.stream().sorted().toList()).with(options()).values().stream()
                        .filter(value -> !value.equals(CheckOptions.NONE))
                        .map(Object::toString)
                        .collect(Collectors.joining("\n"))
                + proxyProtocol().map(sends -> "\nproxy-protocol " + sends).orElse("");
    }

    /** The components and the options, which the generated methods of a record would leave out. */
    private List<Object> values() {
        return List.of(
                type,
                path,
                interval,
                timeout,
                healthyThreshold,
                unhealthyThreshold,
                expectedCodes,
                host,
                port,
                verifyTls,
                options());
    }

    @Override
    public boolean equals(Object other) {
        return this == other
                || other instanceof HealthCheck check
                        && values().equals(check.values())
                        && proxyProtocol().equals(check.proxyProtocol());
    }

    @Override
    public int hashCode() {
        return values().hashCode();
    }
}
