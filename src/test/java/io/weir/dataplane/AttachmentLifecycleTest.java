package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.attach.Detach;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Endpoint;
import io.weir.model.Protocol;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests how a restart or a detach of the data path affects its XDP and TC hooks and the host's settings. */
@LabTest
class AttachmentLifecycleTest extends KernelDataplaneFixture {

    @Test
    void a_renamed_interface_stays_attached() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            Image.Hook hook = new Image.Hook(index, XdpMode.NATIVE);
            int programId;
            try (KernelDataplane dataplane = open(settings)) {
                dataplane.apply(new Write.Attach("front", hook));
                programId = Xdp.query(index).orElseThrow().programId();
                namespaces.run("lb", "ip link set front down; ip link set front name other; ip link set other up");
                dataplane.networkChanged();
                dataplane.apply(new Write.Attach("other", hook));
                dataplane.apply(new Write.Detach("front"));
                assertThat(Xdp.query(index).orElseThrow().programId()).isEqualTo(programId);
                assertThat(dataplane.read().hooks()).containsOnly(Map.entry("other", hook));
                assertThat(dataplane.attachments()).containsOnlyKeys("other");
            }
            namespaces.run("lb", "ip link set other down; ip link set other name front; ip link set front up");
            try (KernelDataplane restarted = open(settings)) {
                assertThat(restarted.read().hooks()).containsOnly(Map.entry("front", hook));
            }
            return null;
        });
    }

    @Test
    void a_restart_replaces_the_xdp_program_on_an_attached_interface() throws Exception {
        inNamespace(() -> {
            int index = NetworkInterfaces.index("front").orElseThrow();
            try (KernelDataplane first = open(settings)) {
                first.apply(new Write.Attach("front", new Image.Hook(index, XdpMode.NATIVE)));
            }
            int programId = Xdp.query(index).orElseThrow().programId();
            try (KernelDataplane second = open(settings)) {
                assertThat(Xdp.query(index).orElseThrow().programId()).isNotEqualTo(programId);
                assertThat(second.read().hooks()).containsOnlyKeys("front");
            }
            return null;
        });
    }

    @Test
    void detaching_restores_the_original_state_of_the_host() throws Exception {
        String before = sysctls();
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                writeSampleConfig(dataplane);
                dataplane.apply(new Write.PutTarget(5, Endpoint.of("127.0.0.1", 80)));
                dataplane.apply(new Write.Attach(
                        "front", new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.NATIVE)));
                assertThat(sysctls()).isNotEqualTo(before);
                assertThat(before).contains("ipv4/conf/front/forwarding 0");
                assertThat(sysctls()).contains("ipv4/conf/front/forwarding 1");
            }
            assertThat(Detach.everythingUnder(pinPath))
                    .contains("detached xdp@front", "detached tc-egress@front")
                    .anyMatch(line -> line.contains("restored net.ipv6.conf.all.forwarding = 0"));
            assertThat(Xdp.query(NetworkInterfaces.index("front").orElseThrow()))
                    .isEmpty();
            assertThat(Detach.everythingUnder(pinPath)).isEmpty();
            return null;
        });
        assertThat(sysctls()).isEqualTo(before);
        assertThat(pinPath).doesNotExist();
        assertThat(namespaces.run("lb", "tc qdisc show dev front; bpftool net show dev front | grep -c weir || true"))
                .doesNotContain("clsact")
                .endsWith("0\n");
    }

    /** Weir queues IP fragments on a veth pair. It reuses the pair after a restart, and recreates a deleted pair. */
    @Test
    void the_fragment_queue_exists_until_the_data_path_is_detached() throws Exception {
        String listCommand = "ip -br link | grep -o 'weir-[0-9a-f]*-[01]@' | sort";
        String vethNames = inNamespace(() -> {
            open(settings).close();
            return namespaces.run("lb", listCommand);
        });
        assertThat(vethNames.lines()).hasSize(2);
        String veth = vethNames.substring(0, vethNames.indexOf('@'));
        inNamespace(() -> {
            int index = NetworkInterfaces.index(veth).orElseThrow();
            open(settings).close();
            assertThat(NetworkInterfaces.index(veth))
                    .as("a restart reuses the veth pair")
                    .hasValue(index);
            namespaces.run("lb", "ip link delete " + veth);
            try (KernelDataplane dataplane = open(settings)) {
                namespaces.run("lb", "ip link delete " + veth);
                dataplane.networkChanged();
                assertThat(NetworkInterfaces.index(veth))
                        .as("a deleted veth pair is recreated")
                        .isPresent();
            }
            assertThat(Detach.everythingUnder(pinPath)).contains("removed the interface " + veth);
            assertThat(NetworkInterfaces.index(veth)).isEmpty();
            return null;
        });
    }

    @Test
    void route_localnet_is_enabled_for_a_loopback_target_and_disabled_on_detach() throws Exception {
        inNamespace(() -> {
            String readLocalnet = "cat /proc/sys/net/ipv4/conf/front/route_localnet";
            try (KernelDataplane dataplane = open(settings)) {
                dataplane.apply(new Write.Attach(
                        "front", new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.NATIVE)));
                assertThat(namespaces.run("lb", readLocalnet).strip()).isEqualTo("0");
                dataplane.apply(new Write.PutTarget(1, Endpoint.of("127.0.0.1", 8080)));
                assertThat(namespaces.run("lb", readLocalnet).strip()).isEqualTo("1");
                dataplane.apply(new Write.Detach("front"));
                assertThat(namespaces.run("lb", readLocalnet).strip()).isEqualTo("0");
            }
            return null;
        });
    }

    @Test
    void adding_a_nat_listener_after_a_restart_enables_ip_forwarding() throws Exception {
        inNamespace(() -> {
            try (KernelDataplane dataplane = open(settings)) {
                dataplane.apply(new Write.Attach(
                        "front", new Image.Hook(NetworkInterfaces.index("front").orElseThrow(), XdpMode.NATIVE)));
            }
            // Simulate a node that has used only full NAT so far, and has therefore left IP forwarding off.
            namespaces.run("lb", "echo 0 >/proc/sys/net/ipv4/conf/front/forwarding");
            try (KernelDataplane restarted = open(settings)) {
                assertThat(sysctls()).contains("ipv4/conf/front/forwarding 0");
                restarted.apply(new Write.PutService(
                        new Image.ServiceKey(Optional.empty(), 2, 80, 0, Protocol.TCP),
                        new Image.Service(4, 3, serviceOptions(Set.of(), Duration.ZERO))));
                assertThat(sysctls()).contains("ipv4/conf/front/forwarding 1");
            }
            return null;
        });
    }

    private String sysctls() {
        return namespaces.run(
                "lb",
                "for f in /proc/sys/net/ipv4/conf/*/forwarding /proc/sys/net/ipv4/conf/*/route_localnet"
                        + " /proc/sys/net/ipv6/conf/*/forwarding; do echo $f $(cat $f); done");
    }
}
