package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Key.Restart;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Reader;
import io.weir.config.schema.SettingLimits;
import io.weir.config.schema.Structure;
import io.weir.model.AccessLog;
import io.weir.model.AdminApi;
import io.weir.model.AdminApi.Tls;
import io.weir.model.Bgp;
import io.weir.model.CircuitBreaker;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.ControlPlane.LoadBalancing;
import io.weir.model.ControlPlane.Metrics;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Declares the keys of the smaller sections of {@code :settings}, such as {@code :load-balancing}. */
public final class ControlKeys {

    static final Structure<LoadBalancing> LOAD_BALANCING = Structure.of(
            "write a map such as {:algorithm :weighted-random}",
            LoadBalancing.DEFAULT,
            keys -> Optional.of(new LoadBalancing(
                    keys.key("algorithm", "default algorithm for all proxies")
                            .optional(Kind.oneOf(Algorithm.class), LoadBalancing::algorithm),
                    keys.key("weighted", "whether `:least-connections` takes weights into account")
                            .flag(LoadBalancing::weighted),
                    keys.key("update-interval-ms", "accepted, but has no effect")
                            .optional(Kind.millis(100, 60_000), LoadBalancing::updateInterval))));

    public static final Structure<Rate> RATE = Structure.of(
                    "write a map such as {:requests-per-sec 100 :burst 200}", ControlKeys::rate)
            .named("Rate");

    public static final Structure<RateLimits> RATE_LIMITS = Structure.of(
                    "write a map of :per-source and :per-backend",
                    RateLimits.NONE,
                    keys -> Optional.of(new RateLimits(
                            keys.key("per-source", "a RATE that limits each client address (IPv6: each /64)")
                                    .maybe(RATE, "no limit", RateLimits::perSource),
                            keys.key("per-backend", "a RATE of new connections to each target, across all proxies")
                                    .maybe(RATE, "no limit", RateLimits::perTarget))))
            .named("RateLimits");

    static final Structure<Metrics> METRICS = Structure.of(
            "write a map such as {:enabled true}",
            Metrics.DEFAULT,
            keys -> Optional.of(new Metrics(
                    keys.key("enabled", "serve Prometheus metrics").flag(Metrics::enabled),
                    keys.key("bind", "listen address").optional(Kind.address(), Metrics::bind),
                    keys.key("port", "TCP port").optional(Kind.PORT, Metrics::port),
                    keys.key("path", "URL path").optional(CommonKinds.URL_PATH, Metrics::path))));

    static final Structure<Bgp> BGP = Structure.of(
            "write a map such as {:enabled true}",
            Bgp.DEFAULT,
            keys -> Optional.of(new Bgp(
                    keys.key("enabled", "announce the VIPs through BIRD").flag(Bgp::enabled),
                    keys.key("route-table", "kernel routing table from which BIRD imports the VIPs")
                            .optional(Kind.integer("table numbers are", 1, Bgp.LAST_TABLE), Bgp::routeTable),
                    keys.key("control-socket", "BIRD's control socket")
                            .optional(
                                    Kind.absolutePath("write the absolute path of BIRD's socket"),
                                    Bgp::controlSocket))));

    static final Structure<AccessLog> ACCESS_LOG = Structure.of(
            "write a map such as {:enabled true}",
            AccessLog.DEFAULT,
            keys -> Optional.of(new AccessLog(
                    keys.key("enabled", "log each finished connection").flag(AccessLog::enabled),
                    keys.key("format", "log format").optional(Kind.oneOf(AccessLog.Format.class), AccessLog::format),
                    keys.key("path", "log file").optional(Kind.path(), AccessLog::path),
                    keys.key("max-file-size-mb", "size in MiB at which the file is rotated")
                            .optional(Kind.integer("sizes in MiB are", 1, 1_048_576), AccessLog::maxFileSizeMb),
                    keys.key("max-files", "number of log files to keep")
                            .optional(Kind.integer("file counts are", 1, 10_000), AccessLog::maxFiles),
                    keys.key("buffer-size", "maximum number of lines waiting to be written")
                            .optional(Kind.integer("line counts are", 1, 10_000_000), AccessLog::bufferSize))));

    public static final Structure<CircuitBreaker> CIRCUIT_BREAKER = Structure.of(
                    "a circuit breaker is a map such as {:enabled true}",
                    CircuitBreaker.DEFAULT,
                    ControlKeys::circuitBreaker)
            .named("CircuitBreaker");

    private static final Structure<Tls> TLS = Structure.of("write a map of :cert and :key", keys -> {
        String hint = "write the path of a PEM file as a string";
        var certificate =
                keys.key("cert", "PEM file with the certificate").required(Kind.path(), hint, Tls::certificate);
        var key = keys.key("key", "PEM file with the PKCS#8 private key").required(Kind.path(), hint, Tls::key);
        return certificate.flatMap(cert -> key.map(secret -> new Tls(cert, secret)));
    });

    private static final Kind<String> ORIGIN =
            Kind.text("(\\*|https?://\\S+)", "write an origin such as \"https://example.com\", or \"*\"");

    static final Structure<AdminApi> ADMIN_API =
            Structure.of("write a map such as {:enabled true}", AdminApi.DEFAULT, ControlKeys::adminApi);

    private ControlKeys() {}

    private static Optional<Rate> rate(Keys<Rate> keys) {
        Kind<Integer> rates = Kind.integer("rates are", 1, Rate.MAX);
        var perSecond = keys.key("requests-per-sec", "average rate of new connections")
                .required(rates, "rates are 1-" + Rate.MAX, Rate::perSecond);
        var burst = keys.key("burst", "maximum burst of new connections")
                .required(rates, "bursts are 1-" + Rate.MAX, Rate::burst);
        var count = keys.key("count", "count all connection attempts, or only completed TCP handshakes")
                .optional(Kind.oneOf(Rate.Count.class), Rate.Count.ATTEMPTS, Rate::count);
        return perSecond.flatMap(average -> burst.map(peak -> new Rate(average, peak, count)));
    }

    private static Optional<CircuitBreaker> circuitBreaker(Keys<CircuitBreaker> keys) {
        Kind<Integer> errors = Kind.integer("error thresholds are", 1, SettingLimits.MAX_CIRCUIT_ERRORS);
        Kind<Integer> requests = Kind.integer("request counts are", 1, 1_000_000);
        Kind<Duration> resetTimeout = Kind.millis(100, SettingLimits.MAX_CIRCUIT_PERIOD_MS);
        Kind<Duration> window = Kind.millis(SettingLimits.MIN_CIRCUIT_WINDOW_MS, SettingLimits.MAX_CIRCUIT_PERIOD_MS);
        return Optional.of(new CircuitBreaker(
                keys.key("enabled", "enable the circuit breaker").flag(CircuitBreaker::enabled),
                keys.key("error-threshold", "errors needed within `:window-size-ms` to open the circuit")
                        .optional(errors, CircuitBreaker::errorThreshold),
                keys.key("error-rate-threshold", "minimum error rate to open the circuit")
                        .optional(errorRate(), CircuitBreaker::errorRateThreshold),
                keys.key("half-open-requests", "number of trial connections after `:reset-timeout-ms`")
                        .optional(requests, CircuitBreaker::halfOpenRequests),
                keys.key("reset-timeout-ms", "time until an open circuit allows trial connections")
                        .optional(resetTimeout, CircuitBreaker::resetTimeout),
                keys.key("min-requests", "connections needed within `:window-size-ms` before the error rate counts")
                        .optional(requests, CircuitBreaker::minRequests),
                keys.key("window-size-ms", "period over which errors are counted")
                        .optional(window, CircuitBreaker::window)));
    }

    private static Kind<Double> errorRate() {
        Reader<Double> reader = value -> {
            double rate = switch (value.edn()) {
                case Edn.Decimal fraction -> fraction.value();
                case Edn.Int whole -> whole.value();
                default -> Double.NaN;
            };
            return rate > 0 && rate <= 1
                    ? Optional.of(rate)
                    : value.refuseFor("an error rate is above 0 and at most 1");
        };
        return Kind.of(reader, rate -> rate, () -> JsonSchema.type("number", "exclusiveMinimum", 0, "maximum", 1));
    }

    private static Optional<AdminApi> adminApi(Keys<AdminApi> keys) {
        // Changing the address or port needs a restart, because it would disconnect the callers. API keys and
        // certificates can change at any time.
        Keys<AdminApi> listener = keys.restart(Restart.YES);
        Kind<List<String>> origins = Kind.vectorOf(ORIGIN, "write a vector of origins");
        int minLength = AdminApi.MIN_KEY_LENGTH;
        AdminApi api = new AdminApi(
                listener.key("enabled", "serve the admin API and the dashboard").flag(AdminApi::enabled),
                listener.key("bind", "listen address; a non-loopback address requires an API key")
                        .optional(Kind.address(), AdminApi::bind),
                listener.key("port", "TCP port").optional(Kind.PORT, AdminApi::port),
                keys.key("api-key", "the API key that callers must send, at least " + minLength + " characters")
                        .maybe(Kind.secret("an api-key", minLength), "none", AdminApi::apiKey),
                keys.key("api-key-file", "file that contains the API key")
                        .maybe(Kind.path(), "none", AdminApi::apiKeyFile),
                keys.key("read-only-key-file", "file that contains a read-only API key")
                        .maybe(Kind.path(), "none", AdminApi::readOnlyKeyFile),
                listener.key("tls", "").maybe(TLS, "no TLS", AdminApi::tls),
                keys.key("allowed-origins", "origins allowed by CORS, such as `[\"https://example.com\"]` or `[\"*\"]`")
                        .maybe(origins, "same origin only", AdminApi::allowedOrigins));
        if (keys.has("api-key") && keys.has("api-key-file")) {
            keys.refuse("api-key", "found :api-key-file too; write one of them");
        }
        if (!api.bind().isLoopback() && !keys.has("api-key") && !keys.has("api-key-file")) {
            keys.refuse(
                    "bind",
                    api.bind() + " is reachable by others; without an :api-key or :api-key-file only a loopback"
                            + " address is allowed");
        }
        return Optional.of(api);
    }
}
