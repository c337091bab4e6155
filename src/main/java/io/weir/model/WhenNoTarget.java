package io.weir.model;

/** What happens to a new connection if no target is available. */
public enum WhenNoTarget {
    /**
     * The packet is dropped, so the client retries until it times out. However, if all targets are unhealthy,
     * connections are sent to them anyway.
     */
    DROP,
    /** The client is refused at once (TCP reset, ICMP port unreachable). Unhealthy targets are never tried. */
    REJECT
}
