package io.weir.dataplane.host;

import static io.weir.dataplane.abi.NodeAbi.LINK_REDIRECT;
import static io.weir.dataplane.abi.NodeAbi.LINK_SCATTERED;
import static io.weir.dataplane.abi.NodeAbi.LINK_STACKED;
import static io.weir.dataplane.abi.NodeAbi.LINK_UNTAGS;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Abi;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.XdpFeatures;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the flags and MAC addresses that the data path gets for stacked interfaces. */
class HostLinksTest {

    private static final long NIC_MAC = 0x0102_0304_0502L;
    private static final long VIRTUAL_MAC = 0x3301_005e_0000L;

    private static final NetworkLink NIC = link(2, "eth0", "", NIC_MAC, 0, 0);
    private static final NetworkLink MEMBER = link(3, "eth1", "", 11, 0, 5);
    private static final NetworkLink OTHER_MEMBER = link(4, "eth2", "", 12, 0, 5);
    private static final NetworkLink BOND = link(5, "bond0", "bond", 11, 0, 0);
    private static final NetworkLink VLAN = link(6, "eth0.7", "vlan", NIC_MAC, 2, 0);
    private static final NetworkLink VRRP = link(7, "vrrp.51", "macvlan", VIRTUAL_MAC, 2, 0);
    private static final NetworkLink BRIDGE = link(8, "br0", "bridge", 13, 0, 0);
    private static final NetworkLink PORT = link(9, "eth3", "", 14, 0, 8);

    private static final List<NetworkLink> ALL = List.of(NIC, MEMBER, OTHER_MEMBER, BOND, VLAN, VRRP, BRIDGE, PORT);

    @Test
    void bonds_vlans_and_bridges_are_stacked_devices() {
        HostLinks host = host(_ -> false);
        assertThat(ALL.stream().filter(host::isStacked)).containsExactly(BOND, VLAN, VRRP, BRIDGE);
        assertThat(host.flags(VLAN)).isEqualTo(LINK_STACKED);
        assertThat(host.flags(NIC)).isEqualTo(LINK_REDIRECT | LINK_SCATTERED);
        assertThat(host.flags(PORT)).isZero();
    }

    @Test
    void a_nic_is_marked_as_stripping_vlan_tags_only_if_it_has_a_vlan_device() {
        // The hardware strips VLAN tags, and the interface has a VLAN device.
        assertThat(host(_ -> true).flags(NIC) & LINK_UNTAGS).isEqualTo(LINK_UNTAGS);
        // The hardware strips VLAN tags, but the interface has no VLAN device.
        assertThat(host(_ -> true).flags(PORT) & LINK_UNTAGS).isZero();
        // The interface has a VLAN device, but the hardware keeps the tags.
        assertThat(host(_ -> false).flags(NIC) & LINK_UNTAGS).isZero();
    }

    @Test
    void vlan_stripping_is_detected_on_a_bond_and_its_members() {
        NetworkLink onBond = link(10, "bond0.7", "vlan", 11, BOND.index(), 0);
        NetworkLink unrelatedVlan = link(10, "eth9.7", "vlan", 15, 0, 0);
        assertThat(tagStrippingLinks(onBond)).containsExactlyInAnyOrder(MEMBER, OTHER_MEMBER, BOND);
        assertThat(tagStrippingLinks(unrelatedVlan)).isEmpty();
    }

    private static List<NetworkLink> tagStrippingLinks(NetworkLink vlan) {
        List<NetworkLink> links = List.of(NIC, MEMBER, OTHER_MEMBER, BOND, vlan);
        HostLinks host = HostLinks.of(links, Map.of(), _ -> true);
        return links.stream()
                .filter(link -> (host.flags(link) & LINK_UNTAGS) != 0)
                .toList();
    }

    @Test
    void only_bond_members_have_a_bond_index() {
        HostLinks host = host(_ -> false);
        assertThat(host.bond(MEMBER)).isEqualTo(BOND.index());
        assertThat(host.bond(OTHER_MEMBER)).isEqualTo(BOND.index());
        assertThat(host.bond(PORT)).isZero();
        assertThat(host.bond(NIC)).isZero();
    }

    @Test
    void an_interface_accepts_its_own_mac_and_the_macs_of_devices_stacked_on_it() {
        assertThat(host(_ -> false).localMacs())
                .containsExactlyInAnyOrder(
                        macKey(NIC, NIC_MAC),
                        macKey(NIC, VIRTUAL_MAC),
                        macKey(VLAN, NIC_MAC),
                        macKey(VRRP, VIRTUAL_MAC),
                        macKey(MEMBER, 11),
                        macKey(OTHER_MEMBER, 12),
                        macKey(OTHER_MEMBER, 11),
                        macKey(BOND, 11),
                        macKey(BRIDGE, 13),
                        macKey(PORT, 13),
                        macKey(PORT, 14),
                        wildcardMacKey(NIC_MAC),
                        wildcardMacKey(VIRTUAL_MAC),
                        wildcardMacKey(11),
                        wildcardMacKey(12),
                        wildcardMacKey(13),
                        wildcardMacKey(14));
    }

    @ParameterizedTest
    @CsvSource({
        "virtio_net, false, false",
        "virtio_net, true, true",
        "ice, true, true",
        "e1000e, true, false",
        "veth, false, false", // a veth accepts redirects only if its peer has XDP or GRO
        "tun, false, true",
        "802.1Q VLAN Support, true, false",
    })
    void only_some_drivers_are_assumed_to_accept_xdp_redirects(
            String driver, boolean runsNative, boolean acceptsRedirects) {
        assertThat(HostLinks.acceptsRedirects(driver, runsNative)).isEqualTo(acceptsRedirects);
    }

    private static HostLinks host(Predicate<NetworkLink> stripsTags) {
        return HostLinks.of(ALL, Map.of(NIC.index(), new XdpFeatures(4 | 64)), stripsTags);
    }

    private static long macKey(NetworkLink link, long mac) {
        return Abi.localMacKey(link.index(), mac);
    }

    private static long wildcardMacKey(long mac) {
        return Abi.localMacKey(0, mac);
    }

    private static NetworkLink link(int index, String name, String kind, long mac, int lower, int master) {
        return new NetworkLink(
                index,
                name,
                NetworkInterfaces.ARPHRD_ETHER,
                kind.isEmpty() ? Optional.empty() : Optional.of(kind),
                mac,
                1500,
                lower,
                master,
                true,
                name.equals("eth2"),
                kind.isEmpty() ? Optional.of("pci") : Optional.empty());
    }
}
