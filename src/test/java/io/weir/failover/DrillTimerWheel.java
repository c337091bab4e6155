package io.weir.failover;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/** A timer wheel for tens of thousands of connections. Not thread-safe. */
final class DrillTimerWheel {

    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
    private static final int SLOTS = 8192;

    private final List<List<LongConsumer>> slots = new ArrayList<>(SLOTS);
    private long tick;

    DrillTimerWheel(long now) {
        tick = now / TICK_NANOS;
        for (int i = 0; i < SLOTS; i++) {
            slots.add(new ArrayList<>());
        }
    }

    /** Schedules a task for the given time, at most 40 s from now. */
    void schedule(long time, LongConsumer task) {
        long due = Math.clamp(time / TICK_NANOS, tick + 1, tick + SLOTS - 1);
        slots.get((int) (due % SLOTS)).add(task);
    }

    /** Runs all work that is due. */
    void advance(long now) {
        while (tick < now / TICK_NANOS) {
            tick++;
            List<LongConsumer> due = slots.get((int) (tick % SLOTS));
            if (!due.isEmpty()) {
                slots.set((int) (tick % SLOTS), new ArrayList<>());
                due.forEach(task -> task.accept(now));
            }
        }
    }

    /**
     * Returns how many milliseconds to sleep until the next timer is due. The time is capped at {@code maxMillis}, and
     * then rounded up to whole ticks.
     */
    long millisUntilNextTimer(long maxMillis) {
        int ticks = 1;
        while (ticks * tickMillis() < maxMillis
                && slots.get((int) ((tick + ticks) % SLOTS)).isEmpty()) {
            ticks++;
        }
        return ticks * tickMillis();
    }

    /** The length of one tick in milliseconds. {@link #advance} should be called at this interval. */
    static long tickMillis() {
        return TimeUnit.NANOSECONDS.toMillis(TICK_NANOS);
    }
}
