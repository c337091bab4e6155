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
     * Whether a packet from this address can only come from this host. The kernel drops packets that arrive from outside with one of
     * its own addresses as their source. Other containers and network namespaces on the machine have addresses of their own.
     *
     * @return false if the kernel cannot be asked
     */
    public static boolean is(IpAddress address) {
        if (address.isLoopback()) {
            return true;
        }
        if (address.isLinkLocal()) {
            return false; // a neighbour on another link can have the same one
        }
        try (RoutingTable routes = new RoutingTable()) {
            return routes.isOwn(address.bytes());
        } catch (RuntimeException failed) { // such as too many open files
            LOG.debug("cannot find out whether {} is an address of this host: {}", address, failed.getMessage());
            return false;
        }
    }
}
