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
    private final LogPause errorLog;
    private final Map<Kind, Detector> detectors = new EnumMap<>(Kind.class);
    private final List<Map<?, ?>> pollCaches = new ArrayList<>();
    private volatile List<Tracked> ongoing = List.of();
    private Consumer<List<Outage>> listener = _ -> {};

    /** A problem detector and the results of its last poll. The key of {@code tracked} is {@link Outage#subject}. */
    private record Detector(Supplier<List<Outage>> outages, Map<String, Tracked> tracked) {}

    private record Tracked(Outage outage, long sinceNanos, boolean isReported) {}

    /** @param clock the time in nanoseconds */
    public OutageWatch(LongSupplier clock) {
        this.clock = clock;
        this.errorLog = new LogPause(Duration.ofMinutes(1), clock);
    }

    /** Adds a detector that returns all current problems of one kind. It must not block; calls never overlap. */
    public synchronized OutageWatch add(Kind kind, Supplier<List<Outage>> outages) {
        detectors.put(kind, new Detector(outages, new LinkedHashMap<>()));
        return this;
    }

    public OutageWatch addSingle(Kind kind, Supplier<Optional<String>> text) {
        Function<String, Outage> outage = line -> new Outage(kind, "", line);
        return add(kind, () -> text.get().map(outage).stream().toList());
    }

    /** Caches the result of {@code reader} for one poll, so that detectors can share it. Failures are not cached. */
    public synchronized <T> Supplier<T> oncePerPoll(Supplier<T> reader) {
        Map<Supplier<T>, T> result = new HashMap<>();
        pollCaches.add(result);
        return () -> result.computeIfAbsent(reader, Supplier::get);
    }

    public synchronized void afterPoll(Consumer<List<Outage>> consumer) {
        listener = consumer;
    }

    /** Returns the current problems, sorted by kind. Never blocks. */
    public List<Ongoing> all() {
        List<Tracked> current = ongoing;
        long now = clock.getAsLong();
        return current.stream()
                .map(tracked -> new Ongoing(tracked.outage(), Duration.ofNanos(now - tracked.sinceNanos())))
                .toList();
    }

    /** If a detector throws, the problems from its last successful poll are kept. */
    public synchronized void poll() {
        List<Tracked> current = new ArrayList<>();
        List<Runnable> logCalls = new ArrayList<>();
        detectors.forEach((kind, detector) -> {
            try {
                update(detector.tracked(), detector.outages().get(), logCalls);
            } catch (RuntimeException e) { // for example, too many open files
                errorLog.write(suffix -> LOG.warn("cannot check for {}: {}{}", kind.word(), e, suffix));
            }
            detector.tracked().values().stream().filter(Tracked::isReported).forEach(current::add);
        });
        pollCaches.forEach(Map::clear);
        ongoing = List.copyOf(current);
        // Log last, so that each change appears in the status before it appears in the log.
        logCalls.forEach(Runnable::run);
        listener.accept(ongoing.stream().map(Tracked::outage).toList());
    }

    private void update(Map<String, Tracked> tracked, List<Outage> outages, List<Runnable> logCalls) {
        long now = clock.getAsLong();
        Map<String, Tracked> before = new LinkedHashMap<>(tracked);
        tracked.clear();
        for (Outage outage : outages) {
            Tracked earlier = before.getOrDefault(outage.subject(), new Tracked(outage, now, false));
            boolean isReported =
                    now - earlier.sinceNanos() >= outage.kind().patience().toNanos();
            if (isReported && !earlier.isReported()) {
                logCalls.add(() -> LOG.warn("outage {}: {}", outage.kind().word(), outage.text()));
            }
            tracked.put(outage.subject(), new Tracked(outage, earlier.sinceNanos(), isReported));
        }
        before.keySet().removeAll(tracked.keySet());
        for (Tracked ended : before.values()) {
            if (ended.isReported()) {
                String name =
                        ended.outage().kind().word() + " " + ended.outage().subject();
                long seconds = Duration.ofNanos(now - ended.sinceNanos()).toSeconds();
                logCalls.add(() -> LOG.info("outage {} is over after {} s", name.strip(), seconds));
            }
        }
    }
}
