package io.weir.packet.model;

import io.weir.model.ControlPlane.Rate;
import io.weir.packet.Setup;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Token buckets for rate limits, per client or per target. Tokens are scaled so that every refill is a whole number: a
 * limit of N connections per second adds N tokens per jiffy. One connection therefore costs as many tokens as there are
 * jiffies in a second.
 */
final class Buckets<T> {

    private record Level(long left, long at) {}

    private final Map<T, Level> levels = new HashMap<>();

    /**
     * Whether the rate limit allows a new flow. If the limit counts connection attempts, this method charges the token
     * bucket. If it counts completed handshakes, {@link #completes} charges the bucket later.
     */
    boolean begins(T of, Optional<Rate> limit, boolean isTcp, long now) {
        if (limit.isEmpty() || limit.get().count() == Rate.Count.ATTEMPTS) {
            return take(of, limit, now);
        }
        return !isTcp || left(of, limit.get(), now) >= Setup.HZ;
    }

    /** Takes a token when a handshake completes. Does nothing if the rate limit counts connection attempts instead. */
    boolean completes(T of, Optional<Rate> limit, long now) {
        return take(of, limit.filter(rate -> rate.count() == Rate.Count.HANDSHAKES), now);
    }

    private long left(T of, Rate limit, long now) {
        long most = (long) limit.burst() * Setup.HZ;
        Level before = levels.getOrDefault(of, new Level(most, now));
        return Math.min(most, before.left + (now - before.at) * limit.perSecond());
    }

    /** Charges the bucket for one connection. Returns false if it has too few tokens. */
    private boolean take(T of, Optional<Rate> limit, long now) {
        if (limit.isEmpty()) {
            return true;
        }
        long left = left(of, limit.get(), now);
        boolean enough = left >= Setup.HZ;
        levels.put(of, new Level(enough ? left - Setup.HZ : left, now));
        return enough;
    }
}
