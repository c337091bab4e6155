package io.weir.model;

import java.time.Duration;

/**
 * The settings of a circuit breaker, which stops sending connections to a target after too many errors.
 *
 * @param errorThreshold the minimum number of errors in the window before the circuit can open
 * @param errorRateThreshold the error rate at which the circuit opens, above 0 and up to 1
 * @param halfOpenRequests how many new connections a half-open circuit lets through
 * @param resetTimeout the time from open to half-open
 * @param minRequests the minimum number of connections in the window before the error rate is considered
 * @param window the period over which errors are counted
 */
public record CircuitBreaker(
        boolean enabled,
        int errorThreshold,
        double errorRateThreshold,
        int halfOpenRequests,
        Duration resetTimeout,
        int minRequests,
        Duration window) {

    public static final CircuitBreaker DEFAULT =
            new CircuitBreaker(false, 5, 0.5, 3, Duration.ofSeconds(30), 10, Duration.ofMinutes(1));
}
