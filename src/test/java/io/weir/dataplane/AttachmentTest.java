package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.host.LinkName;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.LoadedObjects;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Endpoint;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests attaching to interfaces, detaching, and the resulting changes to the host. */
@LabTest
class AttachmentTest extends KernelDataplaneFixture {

    @Test
    void attach_mode_of_a_veth_can_be_switched_between_tc_and_both_xdp_modes() throws Exception {
        inside(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (KernelDataplane dataplane = open(settings)) {
                for (XdpMode mode : new XdpMode[] {
                    XdpMode.AUTO,
                    XdpMode.NATIVE,
                    XdpMode.GENERIC,
                    XdpMode.TC,
                    XdpMode.GENERIC,
                    XdpMode.NATIVE,
                    XdpMode.AUTO
                }) {
                    dataplane.apply(new Write.Attach("front", new Image.Hook(index, mode)));
                    XdpMode expected = mode == XdpMode.AUTO ? XdpMode.TC : mode;
                    assertThat(dataplane.read().hooks()).isEqualTo(Map.of("front", new Image.Hook(index, expected)));
                    assertThat(dataplane.attachments().get("front").mode()).isEqualTo(expected);
                }
                assertThat(dataplane.attachments().get("front").why()).contains("veth");
                dataplane.apply(new Write.Detach("front"));
                assertThat(dataplane.read().hooks()).isEmpty();
                return null;
            }
        });
    }

    @Test
    void previous_mode_stays_attached_if_the_driver_refuses_the_new_one() throws Exception {
        namespaces.in("lb", "ip link add tunnel type vxlan id 7 dstport 4789");
        inside(() -> {
            int index = NetworkInterfaces.index("tunnel").orElseThrow();
            Image.Hook generic = new Image.Hook(index, XdpMode.GENERIC);
            try (KernelDataplane dataplane = open(settings)) {
                dataplane.apply(new Write.Attach("tunnel", generic));
                assertThatThrownBy(() ->
                                dataplane.apply(new Write.Attach("tunnel", new Image.Hook(index, XdpMode.NATIVE))))
                        .isInstanceOf(DataplaneException.class)
                        .hasMessageContaining("interface tunnel cannot run native XDP: the driver vxlan refused XDP");
                assertThat(dataplane.read().hooks()).containsOnly(Map.entry("tunnel", generic));
                assertThat(dataplane.attachments().get("tunnel").mode()).isEqualTo(XdpMode.GENERIC);
                assertThat(new PinDirectory(pins).links().keySet())
                        .containsExactlyInAnyOrder(
                                new LinkName(LinkName.Hook.XDP, "tunnel"),
                                new LinkName(LinkName.Hook.INGRESS, "tunnel"),
                                new LinkName(LinkName.Hook.EGRESS, "tunnel"));
            }
            return null;
        });
    }

    @Test
    void a_failed_first_attach_leaves_no_hooks_or_pins() throws Exception {
        namespaces.in("lb", "ip link add tunnel type vxlan id 7 dstport 4789");
        inside(() -> {
            int index = NetworkInterfaces.index("tunnel").orElseThrow();
            try (KernelDataplane dataplane = open(settings)) {
                assertThatThrownBy(() ->
                                dataplane.apply(new Write.Attach("tunnel", new Image.Hook(index, XdpMode.NATIVE))))
                        .isInstanceOf(DataplaneException.class);
                assertThat(dataplane.read().hooks()).isEmpty();
                assertThat(new PinDirectory(pins).links()).isEmpty();
            }
            return null;
        });
    }

    @Test
    void xdp_is_reattached_when_the_mtu_changes() throws Exception {
        inside(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (KernelDataplane dataplane = open(settings)) {
                dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.NATIVE)));
                int before = xdpLink();
                dataplane.networkChanged();
                assertThat(xdpLink()).isEqualTo(before);
                namespaces.in("lb", "ip link set front mtu 1400");
                dataplane.networkChanged();
                assertThat(xdpLink()).isNotEqualTo(before);
                assertThat(dataplane.attachments().get("front").mode()).isEqualTo(XdpMode.NATIVE);
            }
            return null;
        });
    }

    private int xdpLink() {
        try (BpfLink link = BpfLink.open(new PinDirectory(pins).link(new LinkName(LinkName.Hook.XDP, "front")))) {
            return link.info().id();
        }
    }

    @Test
    void renamed_interface_stays_attached() throws Exception {
        inside(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            Image.Hook hook = new Image.Hook(index, XdpMode.NATIVE);
            int program;
            try (KernelDataplane dataplane = open(settings)) {
                dataplane.apply(new Write.Attach("front", hook));
                program = Xdp.query(index).orElseThrow().programId();
                namespaces.in("lb", "ip link set front down; ip link set front name other; ip link set other up");
                dataplane.networkChanged();
                dataplane.apply(new Write.Attach("other", hook));
                dataplane.apply(new Write.Detach("front"));
                assertThat(Xdp.query(index).orElseThrow().programId()).isEqualTo(program);
                assertThat(dataplane.read().hooks()).containsOnly(Map.entry("other", hook));
                assertThat(dataplane.attachments()).containsOnlyKeys("other");
            }
            namespaces.in("lb", "ip link set other down; ip link set other name front; ip link set front up");
            try (KernelDataplane next = open(settings)) {
                assertThat(next.read().hooks()).containsOnly(Map.entry("front", hook));
            }
            return null;
        });
    }

    /**
     * The kernel refuses XDP on an interface while a macvlan above it has XDP. Weir therefore first detaches its
     * program from the macvlan.
     */
    @Test
    void xdp_can_be_attached_below_a_macvlan_that_has_xdp() throws Exception {
        inside(() -> {
            namespaces.in("lb", "ip link add link front name above type macvlan mode bridge");
            try (KernelDataplane dataplane = open(settings)) {
                for (String name : List.of("above", "front")) {
                    int index = NetworkInterfaces.index(name).orElseThrow();
                    dataplane.apply(new Write.Attach(name, new Image.Hook(index, XdpMode.GENERIC)));
                }
                assertThat(dataplane.read().hooks().values())
                        .extracting(Image.Hook::mode)
                        .containsExactly(XdpMode.GENERIC, XdpMode.GENERIC);
            }
            return null;
        });
    }

    @Test
    void status_reports_a_foreign_tc_program_that_runs_before_weir() throws Exception {
        inside(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (KernelDataplane dataplane = open(settings);
                    BpfObjects foreign = LoadedObjects.load(ObjectFiles.shipped(), new Sizes(1000), Map.of())) {
                BpfLink behind = BpfLink.tcx(foreign.program(BpfObjects.EGRESS), index, TcDirection.INGRESS);
                dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.TC)));
                assertThat(dataplane.attachments().get("front").why()).isEqualTo("set by :xdp-mode");
                behind.close();
                try (BpfLink _ = BpfLink.tcx(foreign.program(BpfObjects.EGRESS), index, TcDirection.INGRESS)) {
                    dataplane.apply(new Write.Attach(
                            "front", new Image.Hook(index, XdpMode.TC))); // attaching again refreshes the status
                    assertThat(dataplane.attachments().get("front").why())
                            .contains("(weir_egress) runs before weir at TC");
                }
            }
            return null;
        });
    }

    @Test
    void restart_replaces_the_programs_of_attached_hooks() throws Exception {
        inside(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (KernelDataplane first = open(settings)) {
                first.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.NATIVE)));
            }
            int program = Xdp.query(index).orElseThrow().programId();
            try (KernelDataplane second = open(settings)) {
                assertThat(Xdp.query(index).orElseThrow().programId()).isNotEqualTo(program);
                assertThat(second.read().hooks()).containsOnlyKeys("front");
            }
            return null;
        });
    }

    @Test
    void detaching_leaves_nothing_behind_and_restores_what_was_changed() throws Exception {
        String before = sysctls();
        inside(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                write(dataplane);
                dataplane.apply(new Write.PutTarget(5, Endpoint.of("127.0.0.1", 80)));
                dataplane.apply(new Write.Attach(
                        "front", new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.NATIVE)));
                assertThat(sysctls()).isNotEqualTo(before);
                assertThat(dataplane.hostChanges())
                        .anyMatch(line -> line.contains("net.ipv4.conf.front.forwarding = 1"));
            }
            assertThat(Detach.everythingUnder(pins))
                    .contains("detached xdp@front", "detached tc-egress@front")
                    .anyMatch(line -> line.contains("restored net.ipv6.conf.all.forwarding = 0"));
            assertThat(Xdp.query(NetworkInterfaces.index("front").orElseThrow()))
                    .isEmpty();
            assertThat(Detach.everythingUnder(pins)).isEmpty();
            return null;
        });
        assertThat(sysctls()).isEqualTo(before);
        assertThat(pins).doesNotExist();
        assertThat(namespaces.in("lb", "tc qdisc show dev front; bpftool net show dev front | grep -c weir || true"))
                .doesNotContain("clsact")
                .endsWith("0\n");
    }

    @Test
    void the_veth_pair_that_delays_fragments_is_maintained_until_detach() throws Exception {
        String links = "ip -br link | grep -o 'weir-[0-9a-f]*-[01]@' | sort";
        String made = inside(() -> {
            open(settings).close();
            return namespaces.in("lb", links);
        });
        assertThat(made.lines()).hasSize(2);
        String line = made.substring(0, made.indexOf('@'));
        inside(() -> {
            int index = NetworkInterfaces.index(line).orElseThrow();
            open(settings).close();
            assertThat(NetworkInterfaces.index(line))
                    .as("the next process takes them over")
                    .hasValue(index);
            namespaces.in("lb", "ip link delete " + line);
            try (KernelDataplane dataplane = open(settings)) {
                namespaces.in("lb", "ip link delete " + line);
                dataplane.networkChanged();
                assertThat(NetworkInterfaces.index(line))
                        .as("removed while it runs")
                        .isPresent();
            }
            assertThat(Detach.everythingUnder(pins)).contains("removed the interface " + line);
            assertThat(NetworkInterfaces.index(line)).isEmpty();
            return null;
        });
    }

    @Test
    void foreign_xdp_program_is_reported_and_stays_attached() throws Exception {
        inside(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (BpfObjects foreign = LoadedObjects.load(ObjectFiles.shipped(), new Sizes(1000), Map.of());
                    BpfLink link = BpfLink.xdp(foreign.program(BpfObjects.XDP), index, Xdp.Mode.NATIVE);
                    KernelDataplane dataplane = open(settings)) {
                int program = link.info().programId();
                assertThatThrownBy(
                                () -> dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.NATIVE))))
                        .isInstanceOf(DataplaneException.class)
                        .hasMessageContaining("already has an XDP program with id " + program);
                assertThat(Xdp.query(index).orElseThrow().programId()).isEqualTo(program);
                return null;
            }
        });
    }

    @Test
    void attaching_to_a_missing_or_non_ethernet_interface_fails_with_an_explanation() throws Exception {
        namespaces.in("lb", "ip tuntap add dev tun0 mode tun; ip link set tun0 up");
        inside(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                assertThatThrownBy(() -> dataplane.apply(new Write.Attach("nix", new Image.Hook(7, XdpMode.AUTO))))
                        .isInstanceOf(DataplaneException.class)
                        .hasMessageContaining("there is no interface nix");
                int tun = NetworkInterfaces.index("tun0").orElseThrow();
                assertThatThrownBy(() -> dataplane.apply(new Write.Attach("tun0", new Image.Hook(tun, XdpMode.AUTO))))
                        .hasMessageContaining("tun0 carries no Ethernet frames");
                return null;
            }
        });
    }

    @Test
    void an_interface_that_vanishes_and_returns_can_be_attached_again() throws Exception {
        inside(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                attach(dataplane);
                namespaces.in("lb", "ip link delete front");
                assertThat(dataplane.read().hooks()).isEmpty();
                dataplane.apply(new Write.Detach("front"));
                namespaces.connect("lb", "front", "peer", "eth0");
                attach(dataplane);
                assertThat(dataplane.read().hooks()).containsOnlyKeys("front");
                return null;
            }
        });
    }

    @Test
    void route_localnet_is_enabled_only_while_attached_with_a_loopback_target() throws Exception {
        inside(() -> {
            String localnet = "cat /proc/sys/net/ipv4/conf/front/route_localnet";
            try (KernelDataplane dataplane = open(settings)) {
                attach(dataplane);
                assertThat(namespaces.in("lb", localnet).strip()).isEqualTo("0");
                dataplane.apply(new Write.PutTarget(1, Endpoint.of("127.0.0.1", 8080)));
                assertThat(namespaces.in("lb", localnet).strip()).isEqualTo("1");
                dataplane.apply(new Write.Detach("front"));
                assertThat(namespaces.in("lb", localnet).strip()).isEqualTo("0");
            }
            return null;
        });
    }

    private static void attach(KernelDataplane dataplane) {
        dataplane.apply(new Write.Attach(
                "front", new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.NATIVE)));
    }

    private String sysctls() {
        return namespaces.in(
                "lb",
                "for f in /proc/sys/net/ipv4/conf/*/forwarding /proc/sys/net/ipv4/conf/*/route_localnet"
                        + " /proc/sys/net/ipv6/conf/*/forwarding; do echo $f $(cat $f); done");
    }
}
