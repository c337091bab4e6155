package io.weir.api;

import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;

/**
 * Limits of new connections. The data path drops packets above a limit and counts them as {@code source_limited} or {@code
 * target_limited}. Established connections are never limited. A changed limit starts with a full bucket.
 */
public interface RateLimiting {

    /** The present limits. */
    RateLimits current();

    /** Limits the rate of new connections per client. All IPv6 addresses of a /64 count as one client. */
    void limitSources(Rate rate);

    /** Limits the new connections to each target. */
    void limitTargets(Rate rate);

    /** Removes all limits. */
    void clear();
}
