// SPDX-License-Identifier: Apache-2.0
package io.weir.config.setup;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Chooses the BGP routers to which the NAT source addresses are announced. */
public final class RoutedSources {

    private final SetupRequest request;
    private final InterfacePlacement placement;
    private final Network network;

    /** @throws SetupException if the targets' replies to the NAT source addresses could not reach this host */
    RoutedSources(SetupRequest request, InterfacePlacement placement, Network network) {
        this.request = request;
        this.placement = placement;
        this.network = network;
        request.sourceNetworks().forEach(this::requireRoutable);
    }

    private void requireRoutable(Cidr prefix) {
        if (network.addresses().stream()
                .filter(Network.IfAddress::hasNeighbours)
                .anyMatch(local -> local.network().contains(prefix.address()) || prefix.contains(local.address()))) {
            throw new SetupException("the source network " + prefix
                    + " overlaps a network of this host, but must be reached through a router: name an unused prefix");
        }
        Stream.concat(request.vips().stream(), request.targets().stream().map(target -> target.address()))
                .filter(prefix::contains)
                .findFirst()
                .ifPresent(used -> {
                    throw new SetupException(
                            "the source network " + prefix + " contains " + used + ": name an unused prefix");
                });
        IpAddress.Family family = prefix.address().family();
        String targetInterface = targetInterfaces(family)
                .findFirst()
                .orElseThrow(() -> new SetupException(
                        "no backend on another host has the address family of " + prefix + ": leave it out"));
        if (routers(family).noneMatch(this::carriesReplies)) {
            throw new SetupException("replies to " + prefix + " must arrive on " + targetInterface
                    + ", which leads to the backends: name their router on that interface with another --bgp");
        }
    }

    private Stream<String> targetInterfaces(IpAddress.Family family) {
        return request.targets(family).flatMap(target -> network.interfaceTo(target).stream());
    }

    private Stream<IpAddress> routers(IpAddress.Family family) {
        return request.routers().stream().filter(router -> router.family() == family);
    }

    private boolean carriesReplies(IpAddress router) {
        Optional<String> link = network.interfaceTo(router);
        return targetInterfaces(router.family()).anyMatch(name -> link.equals(Optional.of(name)));
    }

    /** Returns the BIRD filter terms that limit which routes this router gets; empty if it gets all routes. */
    String exportCondition(IpAddress router) {
        String prefixes = request.sourceNetworks(router.family()).stream()
                .map(prefix -> prefix + "+")
                .collect(Collectors.joining(", "));
        if (prefixes.isEmpty() || routers(router.family()).allMatch(this::carriesReplies)) {
            return "";
        }
        if (!carriesReplies(router)) {
            return " && net !~ [ " + prefixes + " ]";
        }
        boolean carriesClients = network.interfaceTo(router)
                .filter(placement.vipDevices::containsValue)
                .isPresent();
        return carriesClients ? "" : " && net ~ [ " + prefixes + " ]";
    }

    /** Lists what the operator's network must provide, and warns if connections would not survive a node failure. */
    List<String> notes() {
        List<String> notes = new ArrayList<>();
        for (Cidr prefix : request.sourceNetworks()) {
            String routers = routers(prefix.address().family())
                    .filter(this::carriesReplies)
                    .map(IpAddress::toString)
                    .collect(Collectors.joining(" and "));
            notes.addAll(List.of(
                    "Requirements for the source network " + prefix + ":",
                    "  - " + routers + " must accept this prefix and the host routes in it from every node",
                    "  - the backends must reach it through a router, and must not follow ICMP redirects to a node",
                    "  - each node needs an address of its own in it, and no other host may use it"));
        }
        boolean hasFixedSource = request.vips().stream()
                .map(request::backendFamily)
                .anyMatch(family -> request.sourceNetworks(family).isEmpty());
        if (hasFixedSource
                && request.mode() == Mode.FULL_NAT
                && request.usesBgp()
                && request.peer().isPresent()) {
            notes.add("warning: connections will end with the node that opened them. To keep them, give each node an"
                    + " address of an unused prefix in each address family, as in --source-address 10.9.0.1/28");
        }
        return notes;
    }

    /** Returns one " --source-address ADDRESS/BITS" option per network, for the operator to fill in on another node. */
    public static String placeholders(List<Cidr> networks) {
        return networks.stream()
                .map(prefix -> " --source-address ADDRESS/" + prefix.prefixLength())
                .collect(Collectors.joining());
    }

    /**
     * Checks that a joining node's NAT source addresses are within the cluster's {@code :source-networks}. Returns each
     * address with its network's prefix length.
     *
     * @throws SetupException if an address is missing, is outside those networks, or belongs to the inviting node
     */
    public static List<String> ofJoiningNode(Settings peer, List<IpAddress> sources) {
        String retryHint = ". The token is used up, so run 'weir cluster invite' again";
        for (Cidr prefix : peer.sourceNetworks()) {
            if (sources.stream()
                    .noneMatch(source -> source.family() == prefix.address().family())) {
                throw new SetupException(
                        "this node needs an address of its own in " + prefix + ": add --source-address" + retryHint);
            }
        }
        List<String> withPrefixes = new ArrayList<>();
        for (IpAddress address : sources) {
            Cidr prefix = peer.sourceNetworks().stream()
                    .filter(candidate -> candidate.contains(address))
                    .findFirst()
                    .orElseThrow(() -> new SetupException(address + " is not in the cluster's :source-networks "
                            + peer.sourceNetworks() + retryHint));
            if (peer.sourceAddresses().contains(address)) {
                throw new SetupException(
                        address + " is the inviting node's source address: name another one in " + prefix + retryHint);
            }
            withPrefixes.add(address + "/" + prefix.prefixLength());
        }
        return withPrefixes;
    }
}
