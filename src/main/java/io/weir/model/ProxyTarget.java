package io.weir.model;

/**
 * A target of one proxy. It has its own health, circuit, drain and weight, independent of other proxies with the same endpoint.
 *
 * @param proxy the proxy's name
 */
public record ProxyTarget(String proxy, Endpoint endpoint) implements Comparable<ProxyTarget> {

    /** Faster than the record's generated method; see {@link IpAddress}. */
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
