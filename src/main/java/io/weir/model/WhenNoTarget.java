package io.weir.model;

/** What happens to a new connection if no target is available. */
public enum WhenNoTarget {
    /**
     * If every target is unhealthy, Weir tries one of them anyway (fail open). If no target is available for another
     * reason, such as a drain, Weir drops the packet. The client then retries until it times out.
     */
    DROP,
    /** The client is refused at once (TCP reset, ICMP port unreachable). Unhealthy targets are never tried. */
    REJECT
}
