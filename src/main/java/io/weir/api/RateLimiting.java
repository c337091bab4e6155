package io.weir.api;

import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;

/**
 * Rate limits for new connections. The data path drops packets above a limit and counts them as {@code source_limited}
 * or {@code target_limited}. Established connections are never limited. Changing a limit refills its token bucket.
 */
public interface RateLimiting {

    RateLimits current();

    /** Limits the rate of new connections per client. All IPv6 addresses of a /64 count as one client. */
    void limitSources(Rate rate);

    /** Limits the new connections to each target. */
    void limitTargets(Rate rate);

    void clear();
}
