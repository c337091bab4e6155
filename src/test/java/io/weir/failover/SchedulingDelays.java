package io.weir.failover;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Records scheduling delays on each CPU, as measured by a process with the highest priority. Thread-safe. */
final class SchedulingDelays {

    private final List<List<Delay>> byProcessor = new ArrayList<>();

    /** A scheduling delay. The process should have run at {@code dueAt}, but ran at {@code ranAt}. */
    record Delay(Instant dueAt, Instant ranAt) {

        Duration length() {
            return Duration.between(dueAt, ranAt);
        }

        /** The overlap of two delays. Its length is negative if they do not overlap. */
        private Delay overlap(Delay other) {
            return new Delay(
                    dueAt.isAfter(other.dueAt) ? dueAt : other.dueAt,
                    ranAt.isBefore(other.ranAt) ? ranAt : other.ranAt);
        }
    }

    SchedulingDelays(int processors) {
        for (int i = 0; i < processors; i++) {
            byProcessor.add(new ArrayList<>());
        }
    }

    synchronized void add(int processor, Delay delay) {
        byProcessor.get(processor).add(delay);
    }

    /** The longest delay on any processor. */
    synchronized Duration longest() {
        return longest(byProcessor.stream().flatMap(List::stream).toList());
    }

    /** Returns the longest period in which all processors were stalled at the same time. */
    synchronized Duration longestGlobalStall() {
        List<Delay> common = byProcessor.getFirst();
        for (List<Delay> other : byProcessor.subList(1, byProcessor.size())) {
            common = common.stream()
                    .flatMap(delay -> other.stream().map(delay::overlap))
                    .filter(delay -> delay.length().isPositive())
                    .toList();
        }
        return longest(common);
    }

    private static Duration longest(List<Delay> delays) {
        return delays.stream().map(Delay::length).max(Duration::compareTo).orElse(Duration.ZERO);
    }
}
