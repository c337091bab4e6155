package io.weir.dataplane.host;

import io.weir.dataplane.abi.NodeAbi;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.XdpFeatures;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * This host's interfaces with their relations (VLAN devices, bonds, bridges), as the data path needs them.
 *
 * @param links by number
 * @param features what each driver does with XDP frames
 * @param untagging interfaces whose cards remove VLAN tags
 */
public record HostLinks(Map<Integer, NetworkLink> links, Map<Integer, XdpFeatures> features, Set<Integer> untagging) {

    private static final String BOND = "bond";
    private static final String VLAN = "vlan";

    public static HostLinks read() {
        return of(NetworkLink.all(), RedirectSupport::now, link -> NetworkInterfaces.takesTagsOff(link.name()));
    }

    /** @param takesTagsOff called only for interfaces with VLAN devices */
    static HostLinks of(
            List<NetworkLink> all,
            Function<List<NetworkLink>, Map<Integer, XdpFeatures>> features,
            Predicate<NetworkLink> takesTagsOff) {
        Map<Integer, NetworkLink> links = all.stream()
                .collect(Collectors.toMap(
                        NetworkLink::index, Function.identity(), (one, other) -> other, LinkedHashMap::new));
        Set<Integer> tagged = all.stream()
                .filter(link -> link.isKind(VLAN))
                .map(NetworkLink::lower)
                .filter(lower -> lower != 0) // in another network namespace
                .collect(Collectors.toSet());
        // Packets for a VLAN device on a bond or bridge arrive at the cards below.
        Set<Integer> untagging = all.stream()
                .filter(link -> tagged.contains(link.index()) || tagged.contains(link.master()))
                .filter(takesTagsOff)
                .map(NetworkLink::index)
                .collect(Collectors.toSet());
        return new HostLinks(links, features.apply(all), untagging);
    }

    public Optional<NetworkLink> named(String name) {
        return links.values().stream().filter(link -> link.name().equals(name)).findFirst();
    }

    /** LINK_* of bpf/abi/abi.h. */
    public int flags(NetworkLink link) {
        XdpFeatures can = features.getOrDefault(link.index(), XdpFeatures.NONE);
        return (can.takesFrames() ? NodeAbi.LINK_REDIRECT : 0)
                | (can.takesScattered() ? NodeAbi.LINK_SCATTERED : 0)
                | (isStacked(link) ? NodeAbi.LINK_STACKED : 0)
                | (link.isStandby() ? NodeAbi.LINK_STANDBY : 0)
                | (untagging.contains(link.index()) ? NodeAbi.LINK_UNTAGS : 0);
    }

    /** Whether its packets arrive at other interfaces. */
    boolean isStacked(NetworkLink link) {
        return link.lower() != 0 || !ports(link).isEmpty();
    }

    /** The interfaces on top of it, the uppermost last. */
    public Set<NetworkLink> above(NetworkLink link) {
        return link.above(links.values());
    }

    /** The numbers of its bridge ports or bond members. */
    public Set<Integer> ports(NetworkLink link) {
        return links.values().stream()
                .filter(port -> port.master() == link.index())
                .map(NetworkLink::index)
                .collect(Collectors.toSet());
    }

    /** The bond that it is a member of, or 0. The kernel runs a bond's programs on its members. */
    public int bond(NetworkLink link) {
        return Optional.ofNullable(links.get(link.master()))
                .filter(master -> master.isKind(BOND))
                .map(NetworkLink::index)
                .orElse(0);
    }

    /**
     * The MAC addresses that frames at each interface may have as destination, in the form of {@code bpf/abi/abi.h}: its own, and those
     * of the interfaces on top of it.
     */
    public Set<Long> localMacs() {
        Set<Long> localMacs = new LinkedHashSet<>();
        for (NetworkLink link : links.values()) {
            addLocalMacs(link.index(), link, localMacs, new HashSet<>());
        }
        return localMacs;
    }

    private void addLocalMacs(int at, NetworkLink link, Set<Long> localMacs, Set<Integer> seen) {
        if (!seen.add(link.index())) {
            return;
        }
        if (link.hardwareType() == NetworkInterfaces.ARPHRD_ETHER) {
            localMacs.add(NodeAbi.localMacKey(at, link.mac()));
        }
        links.values().stream()
                .filter(upper -> upper.standsOn(link))
                .forEach(upper -> addLocalMacs(at, upper, localMacs, seen));
    }
}
