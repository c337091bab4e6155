package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.host.HostLinks;
import io.weir.dataplane.host.LinkName;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.lab.Await;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.Clang;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Tests attaching to interfaces. All tests share one loaded data path, and each test gets new interfaces. */
@LabTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class AttachmentTest {

    /** BPF programs that simulate another tool. They have the same names as Weir's programs, but different ids. */
    private static final String FOREIGN_PROGRAMS = """
            #include <linux/bpf.h>
            #include <linux/pkt_cls.h>
            #include <bpf/bpf_helpers.h>
            SEC("xdp") int weir_xdp(struct xdp_md *context) { return XDP_PASS; }
            SEC("tc") int weir_egress(struct __sk_buff *context) { return TC_ACT_UNSPEC; }
            """;

    private final Namespaces namespaces = new Namespaces("at");
    private final Path pinPath =
            Path.of("/sys/fs/bpf/weirtest-at-" + ProcessHandle.current().pid());
    private KernelDataplane dataplane;

    @BeforeAll
    void load() throws Exception {
        namespaces.create("lb");
        namespaces.create("peer");
        dataplane = inNamespace(() -> KernelDataplane.open(
                Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(1000), ObjectFiles.bundled(), Set.of()));
    }

    @BeforeEach
    void addInterface() {
        namespaces.connect("lb", "front", "peer", "eth0");
    }

    @AfterEach
    void removeInterfaces() throws Exception {
        inNamespace(() -> {
            dataplane.read().hooks().keySet().forEach(name -> dataplane.apply(new Write.Detach(name)));
            Stream.of("front", "tunnel", "tun0")
                    .filter(name -> NetworkInterfaces.index(name).isPresent())
                    .forEach(name -> namespaces.run("lb", "ip link delete " + name));
            return null;
        });
    }

    @AfterAll
    void cleanUp() throws Exception {
        try (namespaces) {
            if (dataplane != null) {
                dataplane.close();
            }
            inNamespace(() -> Detach.everythingUnder(pinPath));
        }
    }

    @Test
    void attach_mode_of_a_veth_can_be_switched_between_tc_and_both_xdp_modes() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            for (XdpMode mode : new XdpMode[] {
                XdpMode.AUTO, XdpMode.NATIVE, XdpMode.GENERIC, XdpMode.TC, XdpMode.GENERIC, XdpMode.NATIVE, XdpMode.AUTO
            }) {
                dataplane.apply(new Write.Attach("front", new Image.Hook(index, mode)));
                XdpMode expected = mode == XdpMode.AUTO ? XdpMode.TC : mode;
                assertThat(dataplane.read().hooks()).isEqualTo(Map.of("front", new Image.Hook(index, expected)));
                assertThat(dataplane.attachments().get("front").mode()).isEqualTo(expected);
            }
            assertThat(dataplane.attachments().get("front").reason()).contains("veth");
            dataplane.apply(new Write.Detach("front"));
            assertThat(dataplane.read().hooks()).isEmpty();
            return null;
        });
    }

    @Test
    void the_program_stays_attached_in_its_old_xdp_mode_if_the_driver_refuses_the_new_mode() throws Exception {
        namespaces.run("lb", "ip link add tunnel type vxlan id 7 dstport 4789");
        inNamespace(() -> {
            int index = NetworkInterfaces.index("tunnel").orElseThrow();
            Image.Hook generic = new Image.Hook(index, XdpMode.GENERIC);
            dataplane.apply(new Write.Attach("tunnel", generic));
            assertThatThrownBy(() -> dataplane.apply(new Write.Attach("tunnel", new Image.Hook(index, XdpMode.NATIVE))))
                    .isInstanceOf(DataplaneException.class)
                    .hasMessageContaining("interface tunnel cannot run native XDP: the driver vxlan refused XDP");
            assertThat(dataplane.read().hooks()).containsOnly(Map.entry("tunnel", generic));
            assertThat(dataplane.attachments().get("tunnel").mode()).isEqualTo(XdpMode.GENERIC);
            assertThat(new PinDirectory(pinPath).links().keySet())
                    .containsExactlyInAnyOrder(
                            new LinkName(LinkName.Hook.XDP, "tunnel"),
                            new LinkName(LinkName.Hook.INGRESS, "tunnel"),
                            new LinkName(LinkName.Hook.EGRESS, "tunnel"));
            return null;
        });
    }

    @Test
    void a_failed_first_attach_leaves_no_hooks_or_pins() throws Exception {
        namespaces.run("lb", "ip link add tunnel type vxlan id 7 dstport 4789");
        inNamespace(() -> {
            int index = NetworkInterfaces.index("tunnel").orElseThrow();
            assertThatThrownBy(() -> dataplane.apply(new Write.Attach("tunnel", new Image.Hook(index, XdpMode.NATIVE))))
                    .isInstanceOf(DataplaneException.class);
            assertThat(dataplane.read().hooks()).isEmpty();
            assertThat(new PinDirectory(pinPath).links()).isEmpty();
            return null;
        });
    }

    @Test
    void xdp_is_reattached_when_the_mtu_changes() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.NATIVE)));
            int before = xdpLinkId();
            dataplane.networkChanged();
            assertThat(xdpLinkId()).isEqualTo(before);
            namespaces.run("lb", "ip link set front mtu 1400");
            dataplane.networkChanged();
            assertThat(xdpLinkId()).isNotEqualTo(before);
            assertThat(dataplane.attachments().get("front").mode()).isEqualTo(XdpMode.NATIVE);
            return null;
        });
    }

    private int xdpLinkId() {
        try (BpfLink link = BpfLink.open(new PinDirectory(pinPath).link(new LinkName(LinkName.Hook.XDP, "front")))) {
            return link.info().id();
        }
    }

    /**
     * The kernel does not allow XDP on both a macvlan and its parent interface. Weir therefore detaches from the
     * macvlan before it attaches to the parent.
     */
    @Test
    void xdp_can_be_attached_to_a_parent_interface_even_if_its_macvlan_already_has_xdp() throws Exception {
        inNamespace(() -> {
            namespaces.run("lb", "ip link add link front name above type macvlan mode bridge");
            for (String name : List.of("above", "front")) {
                int index = NetworkInterfaces.index(name).orElseThrow();
                dataplane.apply(new Write.Attach(name, new Image.Hook(index, XdpMode.GENERIC)));
            }
            assertThat(dataplane.read().hooks().values())
                    .extracting(Image.Hook::mode)
                    .containsExactly(XdpMode.GENERIC, XdpMode.GENERIC);
            return null;
        });
    }

    @Test
    void status_reports_a_foreign_tc_program_that_runs_before_weir() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            Await.until(
                    "front has a carrier",
                    () -> HostLinks.read().named("front").orElseThrow().isUp());
            try (BpfProgram foreign = foreignProgram(BpfObjects.EGRESS)) {
                BpfLink foreignLink = BpfLink.tcx(foreign, index, TcDirection.INGRESS);
                dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.TC)));
                assertThat(dataplane.attachments().get("front").reason()).isEqualTo("set by :xdp-mode");
                foreignLink.close();
                try (BpfLink _ = BpfLink.tcx(foreign, index, TcDirection.INGRESS)) {
                    dataplane.apply(new Write.Attach(
                            "front", new Image.Hook(index, XdpMode.TC))); // attaching again refreshes the status
                    assertThat(dataplane.attachments().get("front").reason())
                            .contains("(weir_egress) runs before weir at TC");
                }
            }
            return null;
        });
    }

    @Test
    void foreign_xdp_program_is_reported_and_stays_attached() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (BpfProgram foreign = foreignProgram(BpfObjects.XDP);
                    BpfLink link = BpfLink.xdp(foreign, index, Xdp.Mode.NATIVE)) {
                int programId = link.info().programId();
                assertThatThrownBy(
                                () -> dataplane.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.NATIVE))))
                        .isInstanceOf(DataplaneException.class)
                        .hasMessageContaining("already has an XDP program with id " + programId);
                assertThat(Xdp.query(index).orElseThrow().programId()).isEqualTo(programId);
                return null;
            }
        });
    }

    @Test
    void attaching_to_a_missing_or_non_ethernet_interface_fails_with_an_explanation() throws Exception {
        namespaces.run("lb", "ip tuntap add dev tun0 mode tun; ip link set tun0 up");
        inNamespace(() -> {
            assertThatThrownBy(() -> dataplane.apply(new Write.Attach("nix", new Image.Hook(7, XdpMode.AUTO))))
                    .isInstanceOf(DataplaneException.class)
                    .hasMessageContaining("there is no interface nix");
            int tun = NetworkInterfaces.index("tun0").orElseThrow();
            assertThatThrownBy(() -> dataplane.apply(new Write.Attach("tun0", new Image.Hook(tun, XdpMode.AUTO))))
                    .hasMessageContaining("tun0 carries no Ethernet frames");
            return null;
        });
    }

    @Test
    void an_interface_that_vanishes_and_returns_can_be_attached_again() throws Exception {
        inNamespace(() -> {
            attachFront();
            namespaces.run("lb", "ip link delete front");
            assertThat(dataplane.read().hooks()).isEmpty();
            dataplane.apply(new Write.Detach("front"));
            namespaces.connect("lb", "front", "peer", "eth0");
            attachFront();
            assertThat(dataplane.read().hooks()).containsOnlyKeys("front");
            return null;
        });
    }

    private void attachFront() {
        dataplane.apply(new Write.Attach(
                "front", new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.NATIVE)));
    }

    private static BpfProgram foreignProgram(String name) {
        try (BpfObject object = BpfObject.open("foreign", Clang.compileBpf(FOREIGN_PROGRAMS))) {
            object.load();
            return object.program(name).loaded();
        }
    }

    private <T> T inNamespace(Callable<T> task) throws Exception {
        return NetworkNamespace.run(namespaces.path("lb"), task);
    }
}
