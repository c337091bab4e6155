package io.weir.packet.model;

import io.weir.model.ControlPlane.Rate;
import io.weir.packet.Setup;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Models the token buckets of the rate limits.
 *
 * <p>Token counts are fixed-point numbers, scaled by {@code Setup.HZ}. This avoids rounding errors, because each jiffy
 * adds only a fraction of a token.
 */
final class TokenBucketModel<T> {

    private record Level(long tokens, long updatedAt) {}

    private final Map<T, Level> levels = new HashMap<>();

    /** Whether the rate limit allows a new flow. */
    boolean allowsNewFlow(T key, Optional<Rate> limit, boolean isTcp, long now) {
        if (limit.isEmpty() || limit.get().count() == Rate.Count.ATTEMPTS) {
            return take(key, limit, now);
        }
        // This limit counts only completed handshakes. Take no token yet: chargeHandshake() does that later.
        return !isTcp || tokensLeft(key, limit.get(), now) >= Setup.HZ;
    }

    /** Takes a token when a handshake completes. Does nothing if the rate limit counts connection attempts instead. */
    boolean chargeHandshake(T key, Optional<Rate> limit, long now) {
        return take(key, limit.filter(rate -> rate.count() == Rate.Count.HANDSHAKES), now);
    }

    private long tokensLeft(T key, Rate limit, long now) {
        long capacity = (long) limit.burst() * Setup.HZ;
        Level before = levels.getOrDefault(key, new Level(capacity, now));
        return Math.min(capacity, before.tokens + (now - before.updatedAt) * limit.perSecond());
    }

    /** Charges the bucket for one connection. Returns false if it has too few tokens. */
    private boolean take(T key, Optional<Rate> limit, long now) {
        if (limit.isEmpty()) {
            return true;
        }
        long tokens = tokensLeft(key, limit.get(), now);
        boolean hasEnough = tokens >= Setup.HZ;
        levels.put(key, new Level(hasEnough ? tokens - Setup.HZ : tokens, now));
        return hasEnough;
    }
}
