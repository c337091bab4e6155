package io.weir.admin;

import io.weir.model.IpAddress;
import io.weir.model.LogPause;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the requests that the admin API denied, and logs the suspicious ones. Keys are never logged, because a wrong
 * key is often a valid key of another system.
 */
public final class RefusedCalls {

    private static final Logger LOG = LoggerFactory.getLogger(RefusedCalls.class);
    private static final Duration LOG_INTERVAL = Duration.ofSeconds(5);

    public enum Reason {
        /** The request has no API key. This is not logged, because browsers always try without a key first. */
        NO_KEY(401, "unauthorized", ""),
        WRONG_KEY(401, "unauthorized", "with a wrong key"),
        TOO_MANY_WRONG_KEYS(429, "too-many-wrong-keys", "after too many wrong keys"),
        READ_ONLY_KEY(403, "read-only", ""),
        FOREIGN_ADDRESS(403, "foreign-address", "from another host, without a key"),
        FOREIGN_HOST(403, "foreign-host", "with a foreign Host header, without a key"),
        FOREIGN_ORIGIN(403, "foreign-origin", "from a web page of another origin, without a key"),
        TOO_MANY_REQUESTS(429, "too-many-requests", "after too many requests");

        private final int status;
        private final String code;
        private final String logText;

        Reason(int status, String code, String logText) {
            this.status = status;
            this.code = code;
            this.logText = logText;
        }
    }

    private record Counter(AtomicLong count, LogPause limiter) {}

    private final Map<Reason, Counter> counters = new EnumMap<>(Reason.class);
    private final Consumer<String> log;

    public RefusedCalls() {
        this(System::nanoTime, LOG::warn);
    }

    RefusedCalls(LongSupplier nanos, Consumer<String> log) {
        this.log = log;
        for (Reason reason : Reason.values()) {
            counters.put(reason, new Counter(new AtomicLong(), new LogPause(LOG_INTERVAL, nanos)));
        }
    }

    public HttpError refuse(Reason reason, IpAddress caller, String message) {
        Counter counter = Objects.requireNonNull(counters.get(reason));
        counter.count.incrementAndGet();
        if (!reason.logText.isEmpty()) {
            counter.limiter.write(suffix ->
                    log.accept("admin API: refused a request from " + caller + " " + reason.logText + suffix));
        }
        HttpError error = new HttpError(reason.status, reason.code, message);
        return switch (reason.status) {
            case 401 -> error.withHeader("WWW-Authenticate", "Bearer");
            case 429 -> error.withHeader("Retry-After", "1");
            default -> error;
        };
    }

    public Map<String, Long> counts() {
        Map<String, Long> byLabel = new TreeMap<>();
        counters.forEach((reason, counter) -> byLabel.put(reason.name().toLowerCase(Locale.ROOT), counter.count.get()));
        return byLabel;
    }
}
