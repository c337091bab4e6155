package io.weir.node.problems;

import io.weir.engine.Scheduler;
import io.weir.model.LogPause;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.model.Outage.Ongoing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls each source of outages once a second. An outage begins when its source has reported it for {@link
 * Kind#patience}, and ends when the source stops reporting it. Both events are logged.
 */
public final class OutageWatch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(OutageWatch.class);
    private static final Duration INTERVAL = Duration.ofSeconds(1);

    private final LongSupplier clock;
    private final LogPause failures;
    private final Map<Kind, Source> sources = new EnumMap<>(Kind.class);
    private final Scheduler scheduler = new Scheduler();
    private volatile List<Seen> begun = List.of();
    private Consumer<List<Outage>> listener = _ -> {};

    /** @param seen the outages of the last poll, by subject */
    private record Source(Supplier<List<Outage>> outages, Map<String, Seen> seen) {}

    /** @param first when the source first reported the outage */
    private record Seen(Outage outage, long first, boolean hasBegun) {}

    /** @param clock the time in nanoseconds */
    public OutageWatch(LongSupplier clock) {
        this.clock = clock;
        this.failures = new LogPause(Duration.ofMinutes(1), clock);
    }

    /** @param outages all present outages of the kind; must not block, and is called by one thread at a time */
    public synchronized OutageWatch add(Kind kind, Supplier<List<Outage>> outages) {
        sources.put(kind, new Source(outages, new LinkedHashMap<>()));
        return this;
    }

    /** Adds a source that reports at most one outage. */
    public OutageWatch addSingle(Kind kind, Supplier<Optional<String>> text) {
        return add(
                kind,
                () -> text.get().map(line -> new Outage(kind, "", line)).stream()
                        .toList());
    }

    /** @param consumer receives the current outages after each poll */
    public synchronized void afterLook(Consumer<List<Outage>> consumer) {
        listener = consumer;
    }

    public void start() {
        scheduler.every("outages", INTERVAL, this::look);
    }

    /** The present outages, in the order of their kinds. Never waits. */
    public List<Ongoing> all() {
        List<Seen> present = begun;
        long now = clock.getAsLong();
        return present.stream()
                .map(seen -> new Ongoing(seen.outage(), Duration.ofNanos(now - seen.first())))
                .toList();
    }

    /** Polls all sources now. If a source throws, its previous outages stay. */
    public synchronized void look() {
        List<Seen> present = new ArrayList<>();
        sources.forEach((kind, source) -> {
            try {
                update(source.seen(), source.outages().get());
            } catch (RuntimeException failed) { // such as too many open files
                failures.write(more -> LOG.warn("cannot check for {}: {}{}", kind.word(), failed, more));
            }
            source.seen().values().stream().filter(Seen::hasBegun).forEach(present::add);
        });
        begun = List.copyOf(present);
        listener.accept(begun.stream().map(Seen::outage).toList());
    }

    private void update(Map<String, Seen> seen, List<Outage> outages) {
        long now = clock.getAsLong();
        Map<String, Seen> before = new LinkedHashMap<>(seen);
        seen.clear();
        for (Outage outage : outages) {
            Seen earlier = before.getOrDefault(outage.subject(), new Seen(outage, now, false));
            boolean hasBegun = now - earlier.first() >= outage.kind().patience().toNanos();
            if (hasBegun && !earlier.hasBegun()) {
                LOG.warn("outage {}: {}", outage.kind().word(), outage.text());
            }
            seen.put(outage.subject(), new Seen(outage, earlier.first(), hasBegun));
        }
        before.keySet().removeAll(seen.keySet());
        before.values().stream()
                .filter(Seen::hasBegun)
                .forEach(ended -> LOG.info(
                        "outage {} is over after {} s",
                        (ended.outage().kind().word() + " " + ended.outage().subject()).strip(),
                        Duration.ofNanos(now - ended.first()).toSeconds()));
    }

    /** Waits for a running poll, because the sources read maps that are closed next. */
    @Override
    public void close() {
        scheduler.close();
    }
}
