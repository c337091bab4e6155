package io.weir.dataplane.host;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.XdpFeatures;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * This host's interfaces and how they are stacked (VLAN devices, bonds, bridges).
 *
 * @param links the interfaces by index
 * @param features the XDP features of each interface's driver, by index
 * @param tagStripping the indices of the interfaces that strip VLAN tags in hardware
 */
public record HostLinks(
        Map<Integer, NetworkLink> links, Map<Integer, XdpFeatures> features, Set<Integer> tagStripping) {

    private static final String BOND = "bond";
    private static final String VLAN = "vlan";

    /** The drivers that implement {@code ndo_xdp_xmit} in Linux 6.1. */
    private static final Set<String> REDIRECT_DRIVERS = Set.of(
            "virtio_net",
            "igb",
            "igc",
            "ixgbe",
            "ixgbevf",
            "i40e",
            "ice",
            "mlx5_core",
            "bnxt_en",
            "ena",
            "sfc",
            "qede",
            "mvneta",
            "mvpp2",
            "st_gmac",
            "fsl_dpaa2_eth",
            "fsl_enetc",
            "hv_netvsc",
            "vif",
            "am65-cpsw-nuss",
            "cpsw");

    /** The tun driver accepts XDP redirects even if the device has no XDP program attached. */
    private static final String TUN = "tun";

    public static HostLinks read() {
        List<NetworkLink> all = NetworkLink.all();
        return of(all, redirectSupport(all), link -> NetworkInterfaces.stripsVlanTags(link.name()));
    }

    /** @param stripsTags whether a NIC strips VLAN tags; called only for interfaces that have VLAN devices */
    static HostLinks of(List<NetworkLink> all, Map<Integer, XdpFeatures> features, Predicate<NetworkLink> stripsTags) {
        Map<Integer, NetworkLink> links = new LinkedHashMap<>();
        all.forEach(link -> links.put(link.index(), link));
        Set<Integer> tagged = all.stream()
                .filter(link -> link.isKind(VLAN))
                .map(NetworkLink::lower)
                // 0 means that the VLAN's parent interface is in another network namespace.
                .filter(lower -> lower != 0)
                .collect(Collectors.toSet());
        // Find the NICs that strip VLAN tags. This matters only if the NIC, or its bond or bridge, has a VLAN.
        Set<Integer> tagStripping = all.stream()
                .filter(link -> tagged.contains(link.index()) || tagged.contains(link.master()))
                .filter(stripsTags)
                .map(NetworkLink::index)
                .collect(Collectors.toSet());
        return new HostLinks(links, features, tagStripping);
    }

    public Optional<NetworkLink> named(String name) {
        return links.values().stream().filter(link -> link.name().equals(name)).findFirst();
    }

    /** Returns the interface's bits of {@code enum link_flag}. */
    public int flags(NetworkLink link) {
        XdpFeatures supported = features.getOrDefault(link.index(), XdpFeatures.NONE);
        return (supported.acceptsRedirect() ? NodeAbi.LINK_REDIRECT : 0)
                | (supported.acceptsMultiBuffer() ? NodeAbi.LINK_SCATTERED : 0)
                | (isStacked(link) ? NodeAbi.LINK_STACKED : 0)
                | (link.isStandby() ? NodeAbi.LINK_STANDBY : 0)
                | (tagStripping.contains(link.index()) ? NodeAbi.LINK_UNTAGS : 0);
    }

    boolean isStacked(NetworkLink link) {
        return link.lower() != 0 || !ports(link).isEmpty();
    }

    /** Returns the interfaces that are stacked on the given interface, with the uppermost last. */
    public Set<NetworkLink> uppers(NetworkLink link) {
        return link.upperLinks(links.values());
    }

    /** Returns the indices of a bridge's ports or a bond's members. */
    public Set<Integer> ports(NetworkLink link) {
        return links.values().stream()
                .filter(port -> port.master() == link.index())
                .map(NetworkLink::index)
                .collect(Collectors.toSet());
    }

    /** Returns the index of the bond that the interface is a member of, or 0. Members run their bond's BPF programs. */
    public int bond(NetworkLink link) {
        NetworkLink master = links.get(link.master());
        return master != null && master.isKind(BOND) ? master.index() : 0;
    }

    /**
     * Returns the MAC addresses that each interface accepts, as packed (ifindex, MAC) pairs. Ifindex 0 means any
     * interface.
     */
    public Set<Long> localMacs() {
        Set<Long> localMacs = new LinkedHashSet<>();
        for (NetworkLink link : links.values()) {
            Stream.concat(Stream.of(link), uppers(link).stream())
                    .filter(owner -> owner.hardwareType() == NetworkInterfaces.ARPHRD_ETHER)
                    .forEach(owner -> {
                        localMacs.add(Abi.localMacKey(link.index(), owner.mac()));
                        localMacs.add(Abi.localMacKey(0, owner.mac()));
                    });
        }
        return localMacs;
    }

    /**
     * Finds the interfaces that can transmit frames redirected by XDP. Other interfaces drop such frames silently.
     * Linux reports this feature since 6.3. On older kernels, Weir infers it from the interface's driver and XDP mode.
     */
    private static Map<Integer, XdpFeatures> redirectSupport(List<NetworkLink> links) {
        return XdpFeatures.all().orElseGet(() -> byDriver(links));
    }

    private static Map<Integer, XdpFeatures> byDriver(List<NetworkLink> links) {
        Map<Integer, XdpFeatures> features = new HashMap<>();
        for (NetworkLink link : links) {
            String driver = NetworkInterfaces.driver(link.name()).orElse("");
            Optional<Xdp.Mode> mode = Xdp.query(link.index()).map(Xdp.Attached::mode);
            if (acceptsRedirects(driver, mode.equals(Optional.of(Xdp.Mode.NATIVE)))) {
                features.put(link.index(), XdpFeatures.ACCEPTS_REDIRECT);
            }
        }
        return features;
    }

    static boolean acceptsRedirects(String driver, boolean runsNative) {
        // REDIRECT_DRIVERS deliberately omits veth. A veth accepts redirects only if its other end runs an XDP program
        // or has GRO enabled, which Weir cannot check.
        return driver.equals(TUN) || (runsNative && REDIRECT_DRIVERS.contains(driver));
    }
}
