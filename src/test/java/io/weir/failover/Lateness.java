package io.weir.failover;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Records scheduling delays on each CPU, as measured by a process with the highest priority. Thread-safe. */
final class Lateness {

    private final List<List<Late>> byProcessor = new ArrayList<>();

    /** A scheduling delay. The process should have run at {@code due}, but ran at {@code ran}. */
    record Late(Instant due, Instant ran) {

        Duration length() {
            return Duration.between(due, ran);
        }

        /** The overlap of two delays. Its length is negative if they do not overlap. */
        private Late and(Late other) {
            return new Late(due.isAfter(other.due) ? due : other.due, ran.isBefore(other.ran) ? ran : other.ran);
        }
    }

    Lateness(int processors) {
        for (int i = 0; i < processors; i++) {
            byProcessor.add(new ArrayList<>());
        }
    }

    synchronized void add(int processor, Late late) {
        byProcessor.get(processor).add(late);
    }

    /** The longest delay on any processor. */
    synchronized Duration longest() {
        return longest(byProcessor.stream().flatMap(List::stream).toList());
    }

    /** Returns the longest period in which all processors were stalled at the same time. */
    synchronized Duration longestOfAll() {
        List<Late> common = byProcessor.getFirst();
        for (List<Late> other : byProcessor.subList(1, byProcessor.size())) {
            common = common.stream()
                    .flatMap(late -> other.stream().map(late::and))
                    .filter(late -> late.length().isPositive())
                    .toList();
        }
        return longest(common);
    }

    private static Duration longest(List<Late> all) {
        return all.stream().map(Late::length).max(Duration::compareTo).orElse(Duration.ZERO);
    }
}
