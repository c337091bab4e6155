package io.weir.policy;

import io.weir.model.NodeId;
import java.util.Optional;

/**
 * A node's hybrid logical clock (Kulkarni et al., 2014). It follows the wall clock, but never goes back. A timestamp
 * from a peer advances it too.
 *
 * <p>A timestamp far in the future comes from a wrong clock. It does not advance this clock, so the wrong time cannot
 * spread. A value with such a timestamp can still be overwritten: {@link #after} returns an even later timestamp.
 *
 * @param time the last time that was sent or received
 */
public record HybridClock(HybridTime time) {

    /** A peer's clock counts as wrong if it is more than this far ahead of the local wall clock. */
    public static final long TOLERATED_MS = 60_000;

    public static HybridClock of(NodeId node) {
        return new HybridClock(new HybridTime(0, 0, node));
    }

    /** Advances the clock, so that {@link #time} is later than every earlier timestamp. */
    public HybridClock ticked(long wall) {
        return wall > time.millis()
                ? new HybridClock(new HybridTime(Math.min(wall, HybridTime.LATEST), 0, time.node()))
                : new HybridClock(time.next(time.node()));
    }

    /** Advances the clock to a timestamp that a peer has sent. */
    public HybridClock heard(HybridTime other, long wall) {
        boolean isLater =
                other.millis() > time.millis() || other.millis() == time.millis() && other.counter() > time.counter();
        return isLater && !isAhead(other, wall)
                ? new HybridClock(new HybridTime(other.millis(), other.counter(), time.node()))
                : this;
    }

    /** Returns a timestamp that is later than {@code known}, even if this clock is behind {@code known}. */
    public HybridTime after(Optional<HybridTime> known) {
        return known.filter(other -> other.compareTo(time) >= 0)
                .map(other -> other.next(time.node()))
                .orElse(time);
    }

    /** If true, either the peer's clock or the local clock is wrong. */
    public static boolean isAhead(HybridTime other, long wall) {
        return other.millis() - TOLERATED_MS > wall;
    }
}
