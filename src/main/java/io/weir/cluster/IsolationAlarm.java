package io.weir.cluster;

import java.time.Duration;

/**
 * Raises an alarm when this node has had no peers for too long. The alarm is delayed, because nodes that start together
 * need a moment to find each other. It is raised only once for each period without peers.
 */
final class IsolationAlarm {

    enum Change {
        NONE,
        ALONE,
        /** A peer was found, so the alarm is cleared. */
        OVER
    }

    private final long delayNanos;
    private long since;
    private boolean alone = true;
    private volatile boolean raised;

    /** Creates the alarm. {@code now} is in nanoseconds of a monotonic clock. */
    IsolationAlarm(Duration delayNanos, long now) {
        this.delayNanos = delayNanos.toNanos();
        this.since = now;
    }

    synchronized Change update(boolean isAlone, long now) {
        if (isAlone && !alone) {
            since = now;
        }
        alone = isAlone;
        boolean isOverdue = alone && now - since >= delayNanos;
        if (isOverdue == raised) {
            return Change.NONE;
        }
        raised = isOverdue;
        return isOverdue ? Change.ALONE : Change.OVER;
    }

    boolean isRaised() {
        return raised;
    }
}
