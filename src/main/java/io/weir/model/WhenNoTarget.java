package io.weir.model;

/** What happens to a new connection if no target is available. */
public enum WhenNoTarget {
    /**
     * Weir drops the packet, and the client retries until it times out. This happens if all targets are drained, for
     * example. But if they are merely unhealthy, Weir tries one of them anyway (fail open).
     */
    DROP,
    /** The client is refused at once (TCP reset, ICMP port unreachable). Unhealthy targets are never tried. */
    REJECT
}
