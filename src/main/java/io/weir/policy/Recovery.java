package io.weir.policy;

import java.time.Duration;
import java.util.OptionalLong;

/**
 * The slow start of a target that returns after failed checks or an open circuit. Its weight grows to 25, 50, 75
 * and 100 %, so that caches and connection pools can fill before the full load arrives.
 */
public final class Recovery {

    private static final int STEPS = 4;

    private Recovery() {}

    /** @param step the time between two weight increases of 25 %; zero disables slow start */
    public static int percent(long since, Duration step, long now) {
        return 100 * stage(since, step, now) / STEPS;
    }

    public static OptionalLong nextChange(long since, Duration step, long now) {
        int stage = stage(since, step, now);
        return stage == STEPS ? OptionalLong.empty() : OptionalLong.of(since + stage * step.toMillis());
    }

    private static int stage(long since, Duration step, long now) {
        if (step.isZero()) {
            return STEPS;
        }
        long elapsedSteps = Math.max(0, now - since) / step.toMillis();
        return 1 + (int) Math.min(STEPS - 1, elapsedSteps);
    }
}
