package io.weir.policy;

import io.weir.model.NodeId;
import java.util.Optional;

/**
 * A hybrid logical clock (Kulkarni et al., 2014). It ignores timestamps far in the future, so that one wrong clock
 * cannot affect the others.
 */
public record HybridClock(HybridTime time) {

    /** A peer's clock counts as wrong if it is more than this far ahead of the local wall clock. */
    public static final long MAX_SKEW_MS = 60_000;

    public static HybridClock of(NodeId node) {
        return new HybridClock(new HybridTime(0, 0, node));
    }

    /** Advances the clock. Its timestamp increases even if the wall time has not. */
    public HybridClock tick(long wallMs) {
        return wallMs > time.millis()
                ? new HybridClock(new HybridTime(Math.min(wallMs, HybridTime.MAX_MILLIS), 0, time.node()))
                : new HybridClock(time.next(time.node()));
    }

    /** Advances the clock to a timestamp that a peer has sent. */
    public HybridClock observe(HybridTime other, long wallMs) {
        boolean isLater =
                other.millis() > time.millis() || other.millis() == time.millis() && other.counter() > time.counter();
        return isLater && !isAhead(other, wallMs)
                ? new HybridClock(new HybridTime(other.millis(), other.counter(), time.node()))
                : this;
    }

    /** Returns a timestamp that is later than {@code known}, even if this clock is behind {@code known}. */
    public HybridTime after(Optional<HybridTime> known) {
        return known.filter(other -> other.compareTo(time) >= 0)
                .map(other -> other.next(time.node()))
                .orElse(time);
    }

    /** Whether a peer's timestamp is so far in the future that the peer's clock or the local clock must be wrong. */
    public static boolean isAhead(HybridTime other, long wallMs) {
        return other.millis() - MAX_SKEW_MS > wallMs;
    }
}
