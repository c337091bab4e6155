package io.weir.config.setup;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The input of {@code weir setup}.
 *
 * @param ports ports or ranges, such as {@code 10000-10100}
 * @param clientInterface detected automatically if empty
 * @param peer the other load balancer, if any
 * @param gateways the backends' default gateways, which move with the VIPs; required for a pair in NAT mode
 * @param unicast whether VRRP uses unicast
 * @param sources source addresses for full NAT; chosen automatically if empty
 * @param peering the BGP settings, if any
 */
public record SetupRequest(
        String name,
        List<IpAddress> vips,
        List<String> ports,
        Protocol protocol,
        List<Endpoint> targets,
        Optional<String> clientInterface,
        Optional<IpAddress> peer,
        List<IpAddress> gateways,
        boolean unicast,
        Mode mode,
        List<IpAddress> sources,
        Optional<Peering> peering,
        Cloud cloud) {

    /**
     * The settings for clouds and other virtual machines.
     *
     * @param addressHook the path of the program that moves addresses on a failover; empty if ARP is enough
     * @param vmTimers whether to use slower VRRP timers that tolerate VM pauses. An address hook implies this
     */
    public record Cloud(Optional<String> addressHook, boolean vmTimers) {
        public static final Cloud NONE = new Cloud(Optional.empty(), false);

        boolean hasVmTimers() {
            return vmTimers || addressHook.isPresent();
        }
    }

    /**
     * The BGP settings.
     *
     * @param routers this host's BGP neighbours
     * @param as this host's AS number
     * @param routerAs the routers' AS number; empty to accept any AS except this host's
     * @param otherPeers the addresses of the other load balancers, in addition to {@link SetupRequest#peer}
     * @param sourceNetworks the prefixes that contain the nodes' NAT source addresses; every node announces them
     */
    public record Peering(
            List<IpAddress> routers,
            long as,
            Optional<Long> routerAs,
            List<IpAddress> otherPeers,
            List<Cidr> sourceNetworks) {}

    List<Cidr> sourceNetworks(IpAddress.Family family) {
        return sourceNetworks().stream()
                .filter(prefix -> prefix.address().family() == family)
                .toList();
    }

    List<Cidr> sourceNetworks() {
        return peering.map(Peering::sourceNetworks).orElse(List.of());
    }

    Stream<Endpoint> targets(IpAddress.Family family) {
        return targets.stream().filter(target -> target.address().family() == family);
    }

    List<IpAddress> routers() {
        return peering.map(Peering::routers).orElse(List.of());
    }

    boolean usesBgp() {
        return peering.isPresent();
    }

    /** Whether the VIPs move between this host and its peer by VRRP. */
    public boolean isPair() {
        return peer.isPresent() && peering.isEmpty();
    }

    /**
     * Whether the two load balancers can also be backends. This needs full NAT. With plain NAT, a backend on the
     * standby node would reply directly to the client, bypassing the active node. DSR would need the VIP on both nodes.
     */
    boolean allowsNodesAsBackends() {
        return isPair() && mode == Mode.FULL_NAT;
    }

    /** Returns the backends' IP version. In full NAT, an IPv6 VIP can have IPv4 backends, or vice versa. */
    IpAddress.Family backendFamily(IpAddress vip) {
        boolean crossesFamilies = mode == Mode.FULL_NAT
                && !targets.isEmpty()
                && targets(vip.family()).findAny().isEmpty();
        return crossesFamilies ? targets.getFirst().address().family() : vip.family();
    }

    /** Returns a VIP with the same IP version as the backends, preferably {@code vip} itself. */
    Optional<IpAddress> vipForBackends(IpAddress vip) {
        return Stream.concat(Stream.of(vip), vips.stream())
                .filter(other -> other.family() == backendFamily(vip))
                .findFirst();
    }

    public List<IpAddress> peers() {
        return Stream.concat(peer.stream(), peering.stream().flatMap(bgp -> bgp.otherPeers().stream()))
                .distinct()
                .toList();
    }

    /** The parts of a request that the interactive setup asks for, in the order of the questions. */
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
        unicast |= cloud.addressHook().isPresent() && peer.isPresent() && peering.isEmpty(); // clouds have no multicast
    }
}
