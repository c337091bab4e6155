package io.weir.packet.model;

import io.weir.model.ControlPlane.Rate;
import io.weir.packet.Setup;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Token buckets for rate limits. One connection costs {@code Setup.HZ} tokens, so that the refill per jiffy is a whole
 * number of tokens.
 */
final class TokenBucketModel<T> {

    private record Level(long tokens, long updatedAt) {}

    private final Map<T, Level> levels = new HashMap<>();

    /**
     * Whether the rate limit allows a new flow. Takes a token only if the limit counts connection attempts, rather than
     * completed handshakes.
     */
    boolean allowsNewFlow(T key, Optional<Rate> limit, boolean isTcp, long now) {
        if (limit.isEmpty() || limit.get().count() == Rate.Count.ATTEMPTS) {
            return take(key, limit, now);
        }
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
