package io.weir.probe;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.PriorityQueue;
import java.util.random.RandomGenerator;

/**
 * Computes when periodic tasks are due. New tasks run immediately, in the order given, so that a new target or host
 * name gets a result soon. Later runs are due at fixed intervals, plus optional jitter, so slow runs cause no drift.
 * Missed runs are skipped.
 *
 * <p>Each task has its own offset within the interval, called its phase. The first phase is random and the others are
 * spread evenly, so that tasks and cluster nodes do not all run at once.
 *
 * <p>Not thread-safe. Times are nanoseconds of a monotonic clock.
 */
final class Schedule<K> {

    /** The minimum time between the first runs of new tasks. At most 2,000 new tasks start per second. */
    private static final Duration MIN_SPACING = Duration.ofNanos(500_000);

    /** Successive tasks are staggered by this fraction of their interval. The golden ratio spreads them evenly. */
    private static final double GOLDEN_RATIO = 0.618_033_988_749_894_9;

    private Map<K, Duration> intervals = Map.of();
    private final PriorityQueue<Entry<K>> queue = new PriorityQueue<>((a, b) -> Long.compare(a.due, b.due));
    private final RandomGenerator random;
    private final double jitter;
    private double phase;
    private long nextFirstRun = Long.MIN_VALUE;

    /** @param jitter the maximum random shift of a run, as a fraction of the interval; at least 0 and below 0.5 */
    Schedule(RandomGenerator random, double jitter) {
        this.random = random;
        this.jitter = jitter;
        phase = random.nextDouble();
    }

    private static final class Entry<K> {
        private final K key;
        private final long interval;
        private long due;
        private long dueWithoutJitter;

        Entry(K key, long interval) {
            this.key = key;
            this.interval = interval;
        }
    }

    /** Sets the tasks and their intervals. A task whose interval is unchanged keeps its schedule. */
    void setTasks(Map<K, Duration> tasks, long now) {
        queue.removeIf(entry -> !Objects.equals(intervals.get(entry.key), tasks.get(entry.key)));
        tasks.forEach((key, interval) -> {
            if (!interval.equals(intervals.get(key))) {
                add(key, interval.toNanos(), now);
            }
        });
        intervals = new HashMap<>(tasks);
    }

    private void add(K key, long interval, long now) {
        phase = (phase + GOLDEN_RATIO) % 1;
        Entry<K> entry = new Entry<>(key, interval);
        entry.dueWithoutJitter = now + (long) (phase * interval);
        entry.due = Math.max(now, nextFirstRun);
        nextFirstRun = entry.due + MIN_SPACING.toNanos();
        queue.add(entry);
    }

    /** Returns the tasks that are due, and schedules their next runs. */
    List<K> takeDue(long now) {
        List<K> due = new ArrayList<>();
        while (!queue.isEmpty() && queue.peek().due <= now) {
            Entry<K> entry = queue.remove();
            due.add(entry.key);
            advance(entry, now);
            queue.add(entry);
        }
        return due;
    }

    /** Schedules a task's next run, skipping any missed runs. Jitter never moves the next run into the past. */
    private void advance(Entry<K> entry, long now) {
        double maxJitter = jitter * entry.interval;
        long missed = Math.max(0, Math.floorDiv(now + (long) maxJitter - entry.dueWithoutJitter, entry.interval) + 1);
        entry.dueWithoutJitter += missed * entry.interval;
        entry.due = entry.dueWithoutJitter + (long) (maxJitter * (2 * random.nextDouble() - 1));
    }

    OptionalLong nextDueTime() {
        return queue.isEmpty() ? OptionalLong.empty() : OptionalLong.of(queue.peek().due);
    }
}
