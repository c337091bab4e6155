package io.weir.cluster;

import java.time.Duration;

/**
 * Detects that this node has been without its expected peers for too long. Nodes that start together find each other
 * within moments, so the alarm waits. It is raised once, and again only after a peer was found.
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

    /** @param now the monotonic clock, in nanoseconds */
    IsolationAlarm(Duration delayNanos, long now) {
        this.delayNanos = delayNanos.toNanos();
        this.since = now;
    }

    /** Updates the state and returns whether the alarm has changed. */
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
