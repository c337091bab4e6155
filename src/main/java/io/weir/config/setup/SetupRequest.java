package io.weir.config.setup;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * What a load balancer is to serve, and with whom. What is named twice counts once.
 *
 * @param name of the service
 * @param vips the addresses that clients use, at least one
 * @param ports single ports and ranges, as in {@code 443} and {@code 10000-10100}
 * @param clients the interface where clients come in; empty to find it
 * @param peer the other load balancer's own address; empty without one
 * @param gateways what the backends have as their default gateway: it moves with the VIPs. Needed with a peer in NAT
 * @param unicast whether VRRP goes to the peer's address, and not to a multicast group
 * @param sources the source addresses in full NAT; empty to choose them
 * @param peering if routers spread the VIPs over the load balancers; empty for one alone or a pair
 */
public record SetupRequest(
        String name,
        List<IpAddress> vips,
        List<String> ports,
        Protocol protocol,
        List<Endpoint> targets,
        Optional<String> clients,
        Optional<IpAddress> peer,
        List<IpAddress> gateways,
        boolean unicast,
        Mode mode,
        List<IpAddress> sources,
        Optional<Peering> peering) {

    /**
     * @param routers this host's BGP neighbours
     * @param as the number of this host's autonomous system
     * @param routerAs that of the routers; empty for any other
     * @param morePeers the load balancers besides this host and its peer
     */
    public record Peering(List<IpAddress> routers, long as, Optional<Long> routerAs, List<IpAddress> morePeers) {}

    /** Whether the VIPs move between this host and its peer by VRRP. */
    public boolean isPair() {
        return peer.isPresent() && peering.isEmpty();
    }

    /** All other load balancers. */
    public List<IpAddress> peers() {
        return Stream.concat(peer.stream(), peering.stream().flatMap(all -> all.morePeers().stream()))
                .distinct()
                .toList();
    }

    /** The parts of a wish that can be asked for, in the order of the questions. */
    public enum Part {
        VIPS,
        PORTS,
        PROTOCOL,
        TARGETS,
        PEER,
        GATEWAYS,
        INTERFACE
    }

    public SetupRequest {
        vips = vips.stream().distinct().toList();
        ports = ports.stream().distinct().toList();
        targets = targets.stream().distinct().toList();
        gateways = gateways.stream().distinct().toList();
        sources = sources.stream().distinct().toList();
    }
}
