package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests a node that shares its host with other nodes and network namespaces. Also tests renaming an interface. */
abstract class SharedHostCases {

    private static final String OTHER_VIP = "198.51.100.80";

    private final Site site;
    private final Weir weir;
    private final Program node;

    /** Requires a running node that forwards the IPv4 and the IPv6 VIP to the site's first server. */
    SharedHostCases(Site site, Weir weir, Program node) {
        this.site = site;
        this.weir = weir;
        this.node = node;
    }

    /** Reloads the node with this attach mode. */
    abstract void switchMode(XdpMode mode);

    /** Whether the admin API reports that a configured interface was renamed. */
    abstract boolean reportsRenamedInterface();

    /** Also checks that Weir does not remove another tool's XDP program. */
    @Test
    void two_nodes_on_one_host_run_independently() throws Exception {
        // Start two new nodes in a separate test network. The node that already runs in "site" must keep working.
        try (Site otherSite = Site.twoArm(1, Frames.NO_OFFLOADS)) {
            Host balancer = otherSite.balancer();
            Host sideClient = otherSite.lab().host("other");
            otherSite.lab().link(balancer, "side", sideClient, "eth0");
            balancer.address("side", "198.51.100.1/24", OTHER_VIP + "/32");
            sideClient.address("eth0", "198.51.100.10/24");
            sideClient.defaultRoute("198.51.100.1");
            balancer.sysctl("net.ipv4.ip_forward=0", "net.ipv6.conf.all.forwarding=0");
            otherSite.links().getFirst().withXdpPass();
            List<String> before = KernelNetworkState.of(balancer);

            Weir first = new Weir(balancer, "weir");
            Weir second = new Weir(balancer, "second");
            Program firstNode = first.run(otherSite.desired(Settings.DEFAULT, 100));
            Program secondNode = second.run(sideConfig(otherSite));
            assertThat(first.attachMode("front")).isEqualTo("tc");
            assertThat(respondingServer(otherSite.client(), Site.VIP_V4)).isEqualTo("web1");
            assertThat(respondingServer(otherSite.client(), Site.VIP_V6)).isEqualTo("web1");
            assertThat(respondingServer(sideClient, OTHER_VIP)).isEqualTo("web1");
            assertThat(respondingServer(site.client(), Site.VIP_V4)).isEqualTo("web1");

            try (EchoClient longLived = EchoClient.tcp(sideClient, OTHER_VIP, Site.PORT)) {
                assertThat(longLived.request()).isEqualTo("web1");
                firstNode.stop();
                first.detach();
                assertThat(first.pinPath()).doesNotExist();
                assertThat(longLived.request()).isEqualTo("web1");
                assertThat(respondingServer(sideClient, OTHER_VIP)).isEqualTo("web1");
            }
            secondNode.stop();
            second.detach();
            assertThat(KernelNetworkState.of(balancer)).containsExactlyElementsOf(before);
            assertThat(balancer.run("bpftool net show")).contains("front", "driver");
            assertThat(respondingServer(site.client(), Site.VIP_V6)).isEqualTo("web1");
            assertThat(node.isAlive()).isTrue();
        }
    }

    @Test
    void weir_reattaches_to_a_renamed_interface_when_its_name_is_restored() throws Exception {
        try {
            switchMode(XdpMode.TC);
            renameAndRestore(XdpMode.TC);

            site.links().forEach(Link::withoutOffloads);
            switchMode(XdpMode.NATIVE);
            renameAndRestore(XdpMode.NATIVE);
        } finally {
            switchMode(XdpMode.AUTO);
            site.links().forEach(Link::withOffloads);
        }
        assertThat(node.errors()).noneMatch(line -> line.startsWith("\tat "));
    }

    private void renameAndRestore(XdpMode mode) throws IOException {
        assertThat(weir.attachMode("front")).isEqualToIgnoringCase(mode.name());
        assertThat(respondingServer(site.client(), Site.VIP_V4))
                .as("before, in %s", mode)
                .isEqualTo("web1");

        site.balancer().ip("link set front name away");
        Await.until(
                "front is released in " + mode, () -> weir.attachMode("front").isEmpty());
        // Wait for the node to notice each rename. A later reload would fail if the node still had the interface's
        // temporary name.
        Await.until("the node has seen the rename", this::reportsRenamedInterface);
        site.balancer().ip("link set away name front");
        Await.until("the node has seen the restored name", () -> !reportsRenamedInterface());
        Await.until(
                "front is attached again in " + mode,
                () -> weir.attachMode("front").equalsIgnoreCase(mode.name()));

        assertThat(respondingServer(site.client(), Site.VIP_V4))
                .as("IPv4 in %s", mode)
                .isEqualTo("web1");
        assertThat(respondingServer(site.client(), Site.VIP_V6))
                .as("IPv6 in %s", mode)
                .isEqualTo("web1");
    }

    private static Desired sideConfig(Site site) {
        Listen listen =
                new Listen(List.of("side"), Site.PORT, Optional.of(IpAddress.parse(OTHER_VIP)), Set.of(Protocol.TCP));
        return new Desired(List.of(Site.proxy("aside", listen, Site.group(site::serverV4, 100))), Settings.DEFAULT);
    }

    private static String respondingServer(Host client, String vip) throws IOException {
        try (EchoClient connection = EchoClient.tcp(client, vip, Site.PORT)) {
            return connection.request();
        }
    }
}
