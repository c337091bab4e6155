package io.weir.cluster.link;

import io.weir.model.LogPause;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts refused cluster connections by reason, and logs each reason at most once a minute. */
final class LinkRefusals {

    private static final Logger LOG = LoggerFactory.getLogger(LinkRefusals.class);
    private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);

    private record Counter(AtomicLong count, LogPause throttle) {}

    private final List<Counter> counters = Stream.of(LinkRefusal.values())
            .map(_ -> new Counter(new AtomicLong(), new LogPause(LOG_INTERVAL, System::nanoTime)))
            .toList();

    public long count(LinkRefusal refusal) {
        return counters.get(refusal.ordinal()).count().get();
    }

    void add(LinkRefusal refusal, String peer) {
        Counter counter = counters.get(refusal.ordinal());
        counter.count().incrementAndGet();
        counter.throttle().write(suffix -> {
            String advice = refusal.advice().isEmpty() ? "" : ": " + refusal.advice();
            LOG.warn(
                    "cluster: {} {} and is refused ({}){}{}", peer, refusal.message(), refusal.label(), advice, suffix);
        });
    }
}
