package io.weir.model;

/**
 * Identifies a target within one proxy, by the proxy's name and the target's endpoint. Each proxy keeps its own health,
 * circuit breaker, drain state and weight for an endpoint.
 */
public record ProxyTarget(String proxy, Endpoint endpoint) implements Comparable<ProxyTarget> {

    /** Implemented by hand because a record's generated equals() is slow until the JIT compiler optimizes it. */
    @Override
    public boolean equals(Object other) {
        return this == other
                || other instanceof ProxyTarget target
                        && endpoint.equals(target.endpoint)
                        && proxy.equals(target.proxy);
    }

    @Override
    public int hashCode() {
        return proxy.hashCode() * 31 + endpoint.hashCode();
    }

    @Override
    public int compareTo(ProxyTarget other) {
        int byProxy = proxy.compareTo(other.proxy);
        return byProxy != 0 ? byProxy : endpoint.compareTo(other.endpoint);
    }

    @Override
    public String toString() {
        return proxy + " " + endpoint;
    }
}
