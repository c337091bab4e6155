package io.weir.cluster.link;

import io.weir.model.Cluster.Seed;
import io.weir.model.PortRange;
import java.net.InetSocketAddress;

/** The address and port of a node. {@code host} is an IP address or a host name. */
public record PeerAddress(String host, int port) {

    public PeerAddress {
        if (host.isEmpty() || host.length() > 255 || port < 1 || port > PortRange.MAX_PORT) {
            throw new IllegalArgumentException("'" + host + "' port " + port + " is not a valid node address");
        }
    }

    public static PeerAddress of(Seed seed) {
        return new PeerAddress(seed.host(), seed.port());
    }

    InetSocketAddress resolve() {
        return new InetSocketAddress(host, port);
    }

    /** {@code host:port}, with brackets around an IPv6 address. */
    @Override
    public String toString() {
        return new Seed(host, port).toString();
    }
}
