package io.weir.model;

/** What happens to a new connection if no target is available. */
public enum WhenNoTarget {
    /**
     * Weir falls back to an unhealthy target (fail open). If there is none, for example because all targets are
     * drained, Weir drops the packet, and the client retries until it times out.
     */
    DROP,
    /** The client is refused at once (TCP reset, ICMP port unreachable). Unhealthy targets are never tried. */
    REJECT
}
