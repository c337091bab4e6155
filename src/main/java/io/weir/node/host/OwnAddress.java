package io.weir.node.host;

import io.weir.linux.net.RoutingTable;
import io.weir.model.IpAddress;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Distinguishes local callers from remote ones by their source address. */
public final class OwnAddress {

    private static final Logger LOG = LoggerFactory.getLogger(OwnAddress.class);

    private OwnAddress() {}

    /**
     * Whether a packet with this source address can only come from this host. The address cannot be spoofed, because
     * the kernel drops incoming packets that have a local source address. Other containers and network namespaces on
     * the machine do not count as this host.
     *
     * @return false if the kernel cannot be queried
     */
    public static boolean is(IpAddress address) {
        if (address.isLoopback()) {
            return true;
        }
        if (address.isLinkLocal()) {
            return false; // a neighbour on another link can have the same link-local address
        }
        try (RoutingTable routes = new RoutingTable()) {
            return routes.isOwn(address.bytes());
        } catch (RuntimeException failed) { // for example, too many open files
            LOG.debug("cannot find out whether {} is an address of this host: {}", address, failed.getMessage());
            return false;
        }
    }
}
