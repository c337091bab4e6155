package io.weir.dataplane.attach;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.dataplane.host.LinkName;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.model.Settings.XdpMode;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ModeChoiceTest {

    @ParameterizedTest
    @CsvSource({
        "AUTO, '', pci, NATIVE",
        "AUTO, '', virtio, NATIVE",
        "AUTO, bond, '', NATIVE",
        "AUTO, veth, '', TC",
        "AUTO, bridge, '', TC",
        "AUTO, vlan, '', TC",
        "AUTO, tun, '', TC",
        "AUTO, macvlan, '', TC",
        "AUTO, team, '', TC",
        "NATIVE, veth, '', NATIVE",
        "GENERIC, '', virtio, GENERIC",
        "TC, '', pci, TC",
    })
    void xdp_is_chosen_automatically_only_for_nics_and_bonds(XdpMode requested, String kind, String bus, XdpMode mode) {
        assertThat(ModeChoice.of(link(NetworkInterfaces.ARPHRD_ETHER, kind, bus), requested, true)
                        .mode())
                .isEqualTo(mode);
    }

    @Test
    void auto_mode_chooses_tc_for_the_loopback_interface() {
        assertThat(ModeChoice.of(link(NetworkInterfaces.ARPHRD_LOOPBACK, "", ""), XdpMode.AUTO, false))
                .satisfies(attachment -> assertThat(attachment.mode()).isEqualTo(XdpMode.TC))
                .satisfies(attachment -> assertThat(attachment.reason()).contains("not a physical NIC: loopback"));
    }

    /**
     * A bond without members gets TC mode. If XDP were attached to the empty bond, the kernel would later refuse to add
     * any member whose driver lacks XDP support.
     */
    @Test
    void auto_mode_chooses_xdp_for_a_bond_only_if_it_has_members() {
        NetworkLink bond = link(NetworkInterfaces.ARPHRD_ETHER, "bond", "");
        assertThat(ModeChoice.of(bond, XdpMode.AUTO, false).mode()).isEqualTo(XdpMode.TC);
        assertThat(ModeChoice.of(bond, XdpMode.AUTO, true).mode()).isEqualTo(XdpMode.NATIVE);
    }

    @ParameterizedTest
    @CsvSource({
        "NATIVE, '', pci, weir_xdp",
        "NATIVE, '', virtio, weir_xdp",
        "NATIVE, bond, '', weir_xdp",
        "NATIVE, '', xen, weir_xdp_local",
        "NATIVE, '', vmbus, weir_xdp_local",
        "NATIVE, veth, '', weir_xdp_local",
        "GENERIC, '', pci, weir_xdp_generic",
    })
    void the_xdp_program_is_chosen_by_attach_mode_and_interface_type(
            XdpMode mode, String kind, String bus, String program) {
        assertThat(ModeChoice.program(link(NetworkInterfaces.ARPHRD_ETHER, kind, bus), mode))
                .isEqualTo(program);
    }

    @Test
    void an_interface_without_ethernet_frames_is_refused() {
        assertThatThrownBy(() -> ModeChoice.of(link(65534, "wireguard", ""), XdpMode.TC, false))
                .hasMessageContaining("eth0 carries no Ethernet frames");
    }

    @Test
    void dots_in_an_interface_name_are_escaped_in_the_file_name_of_a_pinned_bpf_link() {
        LinkName vlan = new LinkName(LinkName.Hook.EGRESS, "eth0.100%");
        assertThat(vlan.fileName()).isEqualTo("tc-egress@eth0%2e100%25");
        assertThat(LinkName.parse(vlan.fileName())).contains(vlan);
        assertThat(LinkName.parse("something@eth0")).isEmpty();
    }

    private static NetworkLink link(int hardwareType, String kind, String bus) {
        return new NetworkLink(2, "eth0", hardwareType, nonEmpty(kind), 1, 1500, 0, 0, true, false, nonEmpty(bus));
    }

    private static Optional<String> nonEmpty(String text) {
        return text.isEmpty() ? Optional.empty() : Optional.of(text);
    }
}
