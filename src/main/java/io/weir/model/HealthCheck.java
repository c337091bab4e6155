package io.weir.model;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The settings of a health check.
 *
 * @param path the path of the HTTP request
 * @param timeout the time limit of one check. If a check takes longer than the interval, the next check waits
 * @param healthyThreshold how many successes in a row make the target healthy
 * @param unhealthyThreshold how many failures in a row make the target unhealthy
 * @param expectedCodes the HTTP statuses that count as a success
 * @param host the Host header and TLS name; empty to use the target's
 * @param port the port to check; empty to use the target's
 * @param verifyTls whether the certificate must be valid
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

    public static final long MIN_INTERVAL_MS = 1000;
    public static final long MAX_INTERVAL_MS = 300_000;
    public static final long MIN_TIMEOUT_MS = 100;
    public static final long MAX_TIMEOUT_MS = 60_000;
    public static final int MAX_THRESHOLD = 10;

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

    public CheckOptions options() {
        return AnnotatedList.note(expectedCodes, CheckOptions.NONE);
    }

    public HealthCheck with(CheckOptions options) {
        return copy(AnnotatedList.of(expectedCodes, options, CheckOptions.NONE));
    }

    /**
     * Whether the check sends a PROXY protocol header. Empty means automatic: the header is sent if the proxy uses the
     * PROXY protocol and the check connects to the target's own port.
     */
    public Optional<Boolean> proxyProtocol() {
        return AnnotatedList.note(expectedCodes, Optional.empty());
    }

    public HealthCheck withProxyProtocol(Optional<Boolean> sendsHeader) {
        return copy(AnnotatedList.of(expectedCodes, sendsHeader, Optional.empty()));
    }

    /**
     * Returns a copy that expects these HTTP status codes.
     *
     * <p>Caution: {@code a.withCodes(b.expectedCodes())} can also copy b's {@link #options()}, because the options are
     * stored in the same {@link AnnotatedList} as the codes.
     */
    public HealthCheck withCodes(List<Integer> codes) {
        return copy(codes instanceof AnnotatedList ? codes : AnnotatedList.withNotesOf(expectedCodes, codes));
    }

    private HealthCheck copy(List<Integer> codes) {
        return new HealthCheck(
                type, path, interval, timeout, healthyThreshold, unhealthyThreshold, codes, host, port, verifyTls);
    }

    public boolean needsPort() {
        return switch (type) {
            case TCP, HTTP, HTTPS, TLS, UDP, DNS, MYSQL, POSTGRES, REDIS, SMTP -> true;
            case NONE, PING, COMMAND -> false;
        };
    }

    /** Returns a string that identifies this check across nodes and Weir versions. */
    public String identity() {
        return withCodes(expectedCodes.stream().sorted().toList()).values().stream()
                        // Older Weir versions have no check options. Omit default options, so that old and new versions
                        // build the same string.
                        .filter(value -> !value.equals(CheckOptions.NONE))
                        .map(Object::toString)
                        .collect(Collectors.joining("\n"))
                + proxyProtocol().map(sends -> "\nproxy-protocol " + sends).orElse("");
    }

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
