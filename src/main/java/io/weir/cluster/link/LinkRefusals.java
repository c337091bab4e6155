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
    private static final Duration PAUSE = Duration.ofMinutes(1);

    private record Tally(AtomicLong count, LogPause pause) {}

    private final List<Tally> tallies = Stream.of(LinkRefusal.values())
            .map(_ -> new Tally(new AtomicLong(), new LogPause(PAUSE, System::nanoTime)))
            .toList();

    public long count(LinkRefusal refusal) {
        return tallies.get(refusal.ordinal()).count().get();
    }

    void add(LinkRefusal refusal, String peer) {
        Tally tally = tallies.get(refusal.ordinal());
        tally.count().incrementAndGet();
        tally.pause().write(more -> {
            String advice = refusal.advice().isEmpty() ? "" : ": " + refusal.advice();
            LOG.warn("cluster: {} {} and is refused ({}){}{}", peer, refusal.words(), refusal.label(), advice, more);
        });
    }
}
