package io.weir.model;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * The settings of a node's features, such as health checks, load balancing, the admin API and clustering.
 *
 * @param dnsCache the file that stores resolved addresses for the next start
 * @param circuitBreaker the circuit breaker for proxies that do not define their own
 * @param vrrpNotifyFifo the FIFO to which keepalived writes this node's VRRP state changes
 */
public record ControlPlane(
        HealthChecks health,
        Drains drains,
        LoadBalancing loadBalancing,
        RateLimits rateLimits,
        Metrics metrics,
        AdminApi adminApi,
        AccessLog accessLog,
        Optional<Path> dnsCache,
        Optional<CircuitBreaker> circuitBreaker,
        Cluster cluster,
        Optional<Path> vrrpNotifyFifo) {

    /**
     * @param defaults the values for any check settings that a target does not specify
     * @param recoveryStep the duration of each slow-start step (25, 50 and 75 % of the weight) after a target recovers
     */
    public record HealthChecks(boolean enabled, HealthCheck defaults, Duration recoveryStep) {
        public static final HealthChecks DEFAULT = new HealthChecks(false, HealthCheck.DEFAULT, Duration.ofSeconds(10));
    }

    /**
     * The settings for draining a target, that is, letting its connections finish while it gets no new ones.
     *
     * @param timeout the time after which a drain ends even if connections remain
     * @param checkInterval how often the remaining connections are counted
     */
    public record Drains(Duration timeout, Duration checkInterval) {
        public static final long MAX_TIMEOUT_MS = 3_600_000;

        public static final Drains DEFAULT = new Drains(Duration.ofSeconds(30), Duration.ofSeconds(1));
    }

    /**
     * The settings of target selection.
     *
     * @param weighted whether least-connections takes the configured weights into account
     * @param updateInterval unused, because the data path compares live connection counts
     */
    public record LoadBalancing(Algorithm algorithm, boolean weighted, Duration updateInterval) {
        public static final LoadBalancing DEFAULT =
                new LoadBalancing(Algorithm.WEIGHTED_RANDOM, true, Duration.ofSeconds(1));
    }

    /** How targets are chosen. WEIGHTED_RANDOM and MAGLEV are synonyms: both hash the flow into a weighted table. */
    public enum Algorithm {
        WEIGHTED_RANDOM,
        MAGLEV,
        LEAST_CONNECTIONS,
        ROUND_ROBIN;

        public boolean hashes() {
            return this == WEIGHTED_RANDOM || this == MAGLEV;
        }
    }

    /** Rate limits for new connections, per client (per /64 for IPv6) and per target. */
    public record RateLimits(Optional<Rate> perSource, Optional<Rate> perTarget) {
        public static final RateLimits NONE = new RateLimits(Optional.empty(), Optional.empty());

        public static RateLimits ofSources(Rate rate) {
            return new RateLimits(Optional.of(rate), Optional.empty());
        }

        public static RateLimits ofTargets(Rate rate) {
            return new RateLimits(Optional.empty(), Optional.of(rate));
        }

        /** Merges two sets of limits. The argument's limits take precedence. */
        public RateLimits with(RateLimits other) {
            return new RateLimits(other.perSource.or(() -> perSource), other.perTarget.or(() -> perTarget));
        }
    }

    /**
     * A token bucket.
     *
     * @param perSecond the average number of new connections per second, 1 to {@value #MAX}
     * @param burst the size of the bucket, 1 to {@value #MAX}
     * @param count the event that consumes a token
     */
    public record Rate(int perSecond, int burst, Count count) {

        public static final int MAX = 100_000_000;

        public enum Count {
            /** The rate limit counts each packet that would open a connection, even if its source address is forged. */
            ATTEMPTS,
            /** Counts only completed TCP handshakes, so forged SYNs use no tokens. UDP is not limited. */
            HANDSHAKES
        }

        public Rate(int perSecond, int burst) {
            this(perSecond, burst, Count.ATTEMPTS);
        }

        public Rate {
            if (perSecond < 1 || perSecond > MAX || burst < 1 || burst > MAX) {
                throw new IllegalArgumentException(
                        "rates and bursts are 1-" + MAX + ", not " + perSecond + " and " + burst);
            }
        }
    }

    /** The settings of the HTTP endpoint for metrics. {@code path} is the URL path, with a leading slash. */
    public record Metrics(boolean enabled, IpAddress bind, int port, String path) {
        public static final Metrics DEFAULT = new Metrics(false, IpAddress.parse("127.0.0.1"), 9090, "/metrics");
    }

    public static final ControlPlane DEFAULT = new ControlPlane(
            HealthChecks.DEFAULT,
            Drains.DEFAULT,
            LoadBalancing.DEFAULT,
            RateLimits.NONE,
            Metrics.DEFAULT,
            AdminApi.DEFAULT,
            AccessLog.DEFAULT,
            Optional.empty(),
            Optional.empty(),
            Cluster.DEFAULT,
            Optional.empty());

    public ControlPlane withRateLimits(RateLimits other) {
        return copy(other, cluster);
    }

    ControlPlane withCluster(Cluster other) {
        return copy(rateLimits, other);
    }

    private ControlPlane copy(RateLimits limits, Cluster peers) {
        return new ControlPlane(
                health,
                drains,
                loadBalancing,
                limits,
                metrics,
                adminApi,
                accessLog,
                dnsCache,
                circuitBreaker,
                peers,
                vrrpNotifyFifo);
    }
}
