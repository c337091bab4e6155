// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.dataplane.host.RoutesToTargets;
import io.weir.model.Cidr;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SourceNetworks;
import io.weir.model.SourceUse;
import io.weir.model.SourceUse.Origin;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Checks that this host has usable source addresses for a proxy's NAT and tunnels.
 *
 * @param paths the interface that leads to each target
 */
record SourceChecks(
        Proxy proxy,
        Set<Endpoint> targets,
        Settings settings,
        HostAddresses host,
        Map<Endpoint, String> paths,
        Function<Endpoint, Optional<RoutesToTargets.Route>> routes) {

    /** If a proxy listens on more ports than this, its VIP has too few ports left for source NAT. */
    private static final int MAX_PORTS = 32_768;

    Stream<Finding> problems(Predicate<String> handlesReplies) {
        Stream<String> unattached = targets.stream()
                .filter(target -> proxy.translatesSource() && paths.containsKey(target))
                .map(paths::get)
                .filter(handlesReplies.negate())
                .sorted()
                .distinct()
                .map(name -> "the targets of " + proxy.name() + " reply to its source addresses on " + name
                        + ", where the data path is not attached: add it to :reply-interfaces");
        Stream<String> unusable =
                mayHaveUnusableSource() ? uses().flatMap(use -> unusable(use).stream()) : Stream.empty();
        return Stream.of(unattached, offLink(), reachedFromVip(), foreignTunnelSources(), inSourceNetwork(), unusable)
                .flatMap(lines -> lines.map(Finding::problem));
    }

    /**
     * Warns if this host uses the VIP as its source address to reach DSR targets. A DSR target has the VIP too, and
     * drops packets that come from its own address.
     */
    private Stream<String> reachedFromVip() {
        return proxy.listen().address().stream()
                .filter(vip -> proxy.directReturn().isPresent() && isRouteSource(vip))
                .map(vip -> "this host reaches the targets of " + proxy.name() + " from the VIP " + vip
                        + ", which the targets also have, so checks and tunnels fail: give this host another address in their network"
                        + (vip.family() == IpAddress.Family.V6 ? ", and add the VIP with preferred_lft 0" : ""));
    }

    /**
     * Reports tunnel source addresses that this host does not have. Packets from such an address may be filtered, and
     * ICMP errors are lost. Health checks miss this fault, because they use the host's own address.
     */
    private Stream<String> foreignTunnelSources() {
        return proxy.sourceAddresses(settings).stream()
                .filter(source -> proxy.hasTunnel() && !host.has(source))
                .map(source -> "the tunnels of " + proxy.name() + " come from " + source
                        + ", which is not an address of this host: add it, or remove it from :source-addresses");
    }

    /** Reports DSR targets that are behind a router and therefore need a tunnel. */
    private Stream<String> offLink() {
        boolean isByMac = proxy.directReturn().equals(Optional.of(DirectReturn.BY_MAC));
        Predicate<Endpoint> isBehindRouter = target ->
                routes.apply(target).filter(route -> route.network().isEmpty()).isPresent();
        return reportFirstTarget(
                target -> isByMac && target.zone().isEmpty() && isBehindRouter.test(target),
                "is behind a router, so it cannot be reached by MAC address: write :encapsulation :ipip");
    }

    private Stream<String> inSourceNetwork() {
        return reportFirstTarget(
                target -> settings.bgp().enabled() && settings.isInSourceNetwork(target.address()),
                "lies in :source-networks, which BGP routes to the load balancers: write an unused prefix there");
    }

    private Stream<String> reportFirstTarget(Predicate<Endpoint> isAffected, String problem) {
        Optional<Endpoint> first = targets.stream().filter(isAffected).min(Endpoint::compareTo);
        return first.stream().map(target -> "the target " + target + " of " + proxy.name() + " " + problem);
    }

    private Stream<SourceUse> uses() {
        List<SourceUse> uses = new SourceUses(proxy, settings, host, routes).forTargets(new TreeSet<>(targets));
        return uses.stream().filter(use -> use.address().isPresent());
    }

    /**
     * Whether a VIP or a configured source address may be unusable. No other address can be, so false lets the caller
     * skip the route lookups of {@link #uses}.
     */
    private boolean mayHaveUnusableSource() {
        return Stream.concat(proxy.sourceAddresses(settings).stream(), proxy.listen().addresses().stream())
                .anyMatch(address -> unusable(new SourceUse(proxy.name(), Optional.of(address), Origin.LISTED, 1))
                        .isPresent());
    }

    private Optional<String> unusable(SourceUse use) {
        IpAddress address = use.address().orElseThrow();
        if (!host.has(address) && targets.stream().map(Endpoint::address).anyMatch(address::equals)) {
            return Optional.of(describe(address) + " is the address of a target: use one that belongs to this host");
        }
        int portCount = proxy.listen().ports().stream()
                .mapToInt(ports -> ports.last() - ports.first() + 1)
                .sum();
        if (proxy.listen().addresses().contains(address) && portCount > MAX_PORTS) {
            return Optional.of(proxy.name() + " listens on most ports of " + address
                    + ", and leaves few for source ports: write :source-addresses with another address");
        }
        // Report a missing source address only on an active node. A VRRP backup is not expected to have the address.
        boolean hasVrrp = settings.control().vrrpNotifyFifo().isPresent();
        boolean isActive = settings.bgp().enabled()
                || proxy.listen().address().map(host::has).orElse(!hasVrrp);
        if (use.origin() != Origin.LISTED || !isActive || host.has(address)) {
            return Optional.empty();
        }
        return host.linkOf(address)
                .map(name -> describe(address)
                        + " is not an address of this host, so its targets cannot reply: ip address add "
                        + Cidr.of(address) + " dev " + name
                        + ", or in a pair add it to keepalived's virtual_ipaddress");
    }

    /**
     * Returns warnings about problems that affect only some clients, or that appear only in a failover.
     *
     * @param floatingIps supplies keepalived's virtual IP addresses; empty if keepalived's configuration is unknown
     */
    Stream<Finding> risks(Supplier<Optional<Set<IpAddress>>> floatingIps) {
        boolean hasPeer = settings.control().cluster().enabled()
                || settings.control().vrrpNotifyFifo().isPresent();
        Stream<String> failoverRisks =
                hasPeer ? uses().flatMap(use -> failoverRisk(use, floatingIps).stream()) : Stream.empty();
        return Stream.of(failoverRisks.distinct(), repliesLeaveHost(), missingHairpin().stream())
                .flatMap(lines -> lines.map(Finding::warning));
    }

    private Optional<String> failoverRisk(SourceUse use, Supplier<Optional<Set<IpAddress>>> floatingIps) {
        IpAddress address = use.address().orElseThrow();
        if (settings.bgp().enabled()) {
            return SourceNetworks.risk(address, proxy, settings).or(() -> overlap(address));
        }
        if (proxy.listen().addresses().contains(address)) {
            return Optional.empty();
        }
        if (use.origin() != Origin.HOST
                && floatingIps.get().map(vips -> vips.contains(address)).orElseGet(() -> !isRouteSource(address))) {
            return Optional.empty();
        }
        return Optional.of(describe(address) + " does not move with the VIP, so its connections end at a failover:"
                + " choose a free address in the subnet of the interface that leads to the servers, and pass it to"
                + " 'weir setup' as --source-address. Or put it in :source-addresses, and also in keepalived.conf"
                + " unless that file runs weir-vips");
    }

    private String describe(IpAddress source) {
        return "the source address " + source + " of " + proxy.name();
    }

    /**
     * Warns if a prefix in {@code :source-networks} overlaps a local subnet. Replies to that prefix must go through the
     * BGP router, but targets in the subnet would try to deliver them directly, by ARP.
     */
    private Optional<String> overlap(IpAddress address) {
        return host.networks().stream()
                .filter(link -> settings.sourceNetworks().stream()
                        .anyMatch(network -> network.contains(address)
                                && (link.contains(address) || network.contains(link.address()))))
                .findFirst()
                .map(link -> "the source network of " + address + " overlaps " + link + ", whose hosts reach each"
                        + " other without a router: write an unused prefix in :source-networks");
    }

    /**
     * Warns if a target runs on this host, but the NAT source address is not assigned to this host. The target's
     * replies to that address would then go out to the network instead of reaching Weir.
     */
    private Stream<String> repliesLeaveHost() {
        Set<IpAddress.Family> crossed = SourceUses.crossedFamilies(proxy, targets);
        return proxy.sourceAddresses(settings).stream()
                .filter(address -> crossed.contains(address.family())
                        && targets.stream()
                                .map(Endpoint::address)
                                .anyMatch(target -> target.family() == address.family() && host.has(target)))
                .filter(address -> settings.isInSourceNetwork(address) && !host.has(address))
                .map(address -> "a target of " + proxy.name() + " is on this host, and its replies to " + address
                        + " would leave the host: ip address add " + Cidr.of(address) + " dev lo");
    }

    private boolean isRouteSource(IpAddress address) {
        return targets.stream()
                .flatMap(target -> routes.apply(target).stream())
                .anyMatch(route -> route.source().equals(address));
    }

    private Optional<String> missingHairpin() {
        return targets.stream()
                .filter(target -> !proxy.translatesSource()
                        && proxy.directReturn().isEmpty()
                        && proxy.listen().interfaces().contains(paths.getOrDefault(target, "")))
                .filter(target -> target.zone().isEmpty())
                .sorted()
                .flatMap(target -> routes.apply(target).flatMap(RoutesToTargets.Route::network).stream())
                .findFirst()
                .map(network -> "clients in " + network + " are not served by " + proxy.name()
                        + ", because its targets in that network reply to them directly: write :hairpin true");
    }
}
