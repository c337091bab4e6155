package io.weir.model;

/** What happens to a new connection if no target is available. */
public enum WhenNoTarget {
    /**
     * The packet is dropped, so the client retries until it times out. If every target is unhealthy, Weir fails open
     * instead: it sends the connection to an unhealthy target.
     */
    DROP,
    /** The client is refused at once (TCP reset, ICMP port unreachable). Unhealthy targets are never tried. */
    REJECT
}
