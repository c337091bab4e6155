package io.weir.node.problems;

import io.weir.model.LogPause;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.model.Outage.Ongoing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls each problem detector once a second. A problem is reported after a grace period ({@link Kind#patience}), and is
 * cleared when the detector no longer finds it. Both events are logged.
 */
public final class OutageWatch {

    private static final Logger LOG = LoggerFactory.getLogger(OutageWatch.class);
    public static final Duration INTERVAL = Duration.ofSeconds(1);

    private final LongSupplier clock;
    private final LogPause failures;
    private final Map<Kind, Source> sources = new EnumMap<>(Kind.class);
    private final List<Map<?, ?>> resultsOfPoll = new ArrayList<>();
    private volatile List<Seen> ongoing = List.of();
    private Consumer<List<Outage>> listener = _ -> {};

    /** A problem detector and the results of its last poll. The key of {@code tracked} is {@link Outage#subject}. */
    private record Source(Supplier<List<Outage>> outages, Map<String, Seen> seen) {}

    private record Seen(Outage outage, long sinceNanos, boolean isReported) {}

    /** @param clock the time in nanoseconds */
    public OutageWatch(LongSupplier clock) {
        this.clock = clock;
        this.failures = new LogPause(Duration.ofMinutes(1), clock);
    }

    /** Adds a detector that returns all current problems of one kind. It must not block; calls never overlap. */
    public synchronized OutageWatch add(Kind kind, Supplier<List<Outage>> outages) {
        sources.put(kind, new Source(outages, new LinkedHashMap<>()));
        return this;
    }

    public OutageWatch addSingle(Kind kind, Supplier<Optional<String>> text) {
        Function<String, Outage> outage = line -> new Outage(kind, "", line);
        return add(kind, () -> text.get().map(outage).stream().toList());
    }

    /** Caches the result of {@code reader} for one poll, so that detectors can share it. Failures are not cached. */
    public synchronized <T> Supplier<T> oncePerPoll(Supplier<T> reader) {
        Map<Supplier<T>, T> result = new HashMap<>();
        resultsOfPoll.add(result);
        return () -> result.computeIfAbsent(reader, Supplier::get);
    }

    public synchronized void afterPoll(Consumer<List<Outage>> consumer) {
        listener = consumer;
    }

    /** Returns the current problems, sorted by kind. Never blocks. */
    public List<Ongoing> all() {
        List<Seen> present = ongoing;
        long now = clock.getAsLong();
        return present.stream()
                .map(seen -> new Ongoing(seen.outage(), Duration.ofNanos(now - seen.sinceNanos())))
                .toList();
    }

    /** If a detector throws, the problems from its last successful poll are kept. */
    public synchronized void poll() {
        List<Seen> present = new ArrayList<>();
        sources.forEach((kind, source) -> {
            try {
                update(source.seen(), source.outages().get());
            } catch (RuntimeException failed) { // for example, too many open files
                failures.write(more -> LOG.warn("cannot check for {}: {}{}", kind.word(), failed, more));
            }
            source.seen().values().stream().filter(Seen::isReported).forEach(present::add);
        });
        resultsOfPoll.forEach(Map::clear);
        ongoing = List.copyOf(present);
        listener.accept(ongoing.stream().map(Seen::outage).toList());
    }

    private void update(Map<String, Seen> seen, List<Outage> outages) {
        long now = clock.getAsLong();
        Map<String, Seen> before = new LinkedHashMap<>(seen);
        seen.clear();
        for (Outage outage : outages) {
            Seen earlier = before.getOrDefault(outage.subject(), new Seen(outage, now, false));
            boolean isReported =
                    now - earlier.sinceNanos() >= outage.kind().patience().toNanos();
            if (isReported && !earlier.isReported()) {
                LOG.warn("outage {}: {}", outage.kind().word(), outage.text());
            }
            seen.put(outage.subject(), new Seen(outage, earlier.sinceNanos(), isReported));
        }
        before.keySet().removeAll(seen.keySet());
        for (Seen ended : before.values()) {
            if (ended.isReported()) {
                String name =
                        ended.outage().kind().word() + " " + ended.outage().subject();
                long seconds = Duration.ofNanos(now - ended.sinceNanos()).toSeconds();
                LOG.info("outage {} is over after {} s", name.strip(), seconds);
            }
        }
    }
}
