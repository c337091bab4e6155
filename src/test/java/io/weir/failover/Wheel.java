package io.weir.failover;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/** A timer wheel for tens of thousands of connections. Not thread-safe. */
final class Wheel {

    private static final long TICK = TimeUnit.MILLISECONDS.toNanos(5);
    private static final int SLOTS = 8192;

    private final List<List<LongConsumer>> slots = new ArrayList<>(SLOTS);
    private long tick;

    Wheel(long now) {
        tick = now / TICK;
        for (int i = 0; i < SLOTS; i++) {
            slots.add(new ArrayList<>());
        }
    }

    /** Schedules {@code work} to run at {@code time}, at most 40 s from now. The work receives the current time. */
    void at(long time, LongConsumer work) {
        long due = Math.clamp(time / TICK, tick + 1, tick + SLOTS - 1);
        slots.get((int) (due % SLOTS)).add(work);
    }

    /** Runs all work that is due. */
    void turn(long now) {
        while (tick < now / TICK) {
            tick++;
            List<LongConsumer> due = slots.get((int) (tick % SLOTS));
            if (!due.isEmpty()) {
                slots.set((int) (tick % SLOTS), new ArrayList<>());
                due.forEach(work -> work.accept(now));
            }
        }
    }

    /**
     * Returns how many milliseconds to sleep until the next timer is due. The time is capped at {@code longest}, and
     * then rounded up to whole ticks.
     */
    long pauseUntilWork(long longest) {
        int ticks = 1;
        while (ticks * pause() < longest
                && slots.get((int) ((tick + ticks) % SLOTS)).isEmpty()) {
            ticks++;
        }
        return ticks * pause();
    }

    /** The length of one tick in milliseconds. {@link #turn} should be called at this interval. */
    static long pause() {
        return TimeUnit.NANOSECONDS.toMillis(TICK);
    }
}
