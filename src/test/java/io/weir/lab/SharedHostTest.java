package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests a node on a host with other nodes and network namespaces, and with interfaces that get renamed. */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class SharedHostTest {

    private static final String OTHER_VIP = "198.51.100.80";

    private static Site site;
    private static Weir weir;
    private static Program node;

    @BeforeAll
    static void start() {
        site = Site.twoArm(1, Frames.OFFLOADED);
        weir = new Weir(site.balancer(), "weir");
        node = weir.run(site.desired(Settings.DEFAULT, 100));
    }

    @AfterAll
    static void stop() {
        site.close();
    }

    @Test
    void two_nodes_on_one_host_serve_and_detach_without_disturbing_each_other_or_another_namespace() throws Exception {
        try (Site elsewhere = Site.twoArm(1, Frames.OFFLOADED)) {
            Host balancer = elsewhere.balancer();
            Host other = elsewhere.lab().host("other");
            elsewhere.lab().link(balancer, "side", other, "eth0");
            balancer.address("side", "198.51.100.1/24", OTHER_VIP + "/32");
            other.address("eth0", "198.51.100.10/24");
            other.defaultRoute("198.51.100.1");
            balancer.run("sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0");
            List<String> before = Traces.of(balancer);

            Weir first = new Weir(balancer, "weir");
            Weir second = new Weir(balancer, "second");
            Program leaving = first.run(elsewhere.desired(Settings.DEFAULT, 100));
            Program staying = second.run(aside(elsewhere));
            assertThat(ask(elsewhere.client(), Site.VIP_V4)).isEqualTo("web1");
            assertThat(ask(elsewhere.client(), Site.VIP_V6)).isEqualTo("web1");
            assertThat(ask(other, OTHER_VIP)).isEqualTo("web1");
            assertThat(ask(site.client(), Site.VIP_V4)).isEqualTo("web1");

            try (Conversation lasting = Conversation.tcp(other, OTHER_VIP, Site.PORT)) {
                assertThat(lasting.ask()).isEqualTo("web1");
                leaving.stop();
                first.detach();
                assertThat(lasting.ask()).isEqualTo("web1");
                assertThat(ask(other, OTHER_VIP)).isEqualTo("web1");
            }
            staying.stop();
            second.detach();
            assertThat(Traces.of(balancer)).containsExactlyElementsOf(before);
            assertThat(ask(site.client(), Site.VIP_V6)).isEqualTo("web1");
            assertThat(node.isAlive()).isTrue();
        }
    }

    @Test
    @Order(Integer.MAX_VALUE) // kills the shared node
    void a_node_cannot_take_over_the_pinned_maps_of_another_network_namespace() throws Exception {
        node.kill();
        Program.End end = new Weir(site.client(), "weir")
                .begin(site.desired(Settings.DEFAULT, 100))
                .end();
        assertThat(end.status()).isEqualTo(1);
        assertThat(end.errors())
                .anyMatch(line -> line.contains(data(weir) + " is attached in another network namespace"));
        assertThat(ask(site.client(), Site.VIP_V4)).isEqualTo("web1");
    }

    @Test
    void a_renamed_interface_is_attached_again_when_its_name_is_restored() throws Exception {
        try {
            switchTo(XdpMode.TC);
            renameAndRestore(XdpMode.TC);

            site.cables().forEach(Link::withoutOffloads);
            switchTo(XdpMode.NATIVE);
            renameAndRestore(XdpMode.NATIVE);
        } finally {
            switchTo(XdpMode.AUTO);
            site.cables().forEach(Link::withOffloads);
        }
        assertThat(node.errors()).noneMatch(line -> line.startsWith("\tat "));
    }

    private static void switchTo(XdpMode mode) {
        weir.reconfigure(weir.text(site.desired(Settings.DEFAULT.withXdpMode(mode), 100)));
    }

    private static void renameAndRestore(XdpMode mode) throws IOException {
        assertThat(weir.attachedAs("front")).isEqualToIgnoringCase(mode.name());
        assertThat(ask(site.client(), Site.VIP_V4)).as("before, in %s", mode).isEqualTo("web1");

        site.balancer().run("ip link set front name away");
        Await.until(
                "front is released in " + mode, () -> weir.attachedAs("front").isEmpty());
        site.balancer().run("ip link set away name front");
        Await.until(
                "front is attached again in " + mode,
                () -> weir.attachedAs("front").equalsIgnoreCase(mode.name()));

        assertThat(ask(site.client(), Site.VIP_V4)).as("IPv4 in %s", mode).isEqualTo("web1");
        assertThat(ask(site.client(), Site.VIP_V6)).as("IPv6 in %s", mode).isEqualTo("web1");
    }

    private static String data(Weir weir) {
        return "the data path under " + weir.pins();
    }

    private static Desired aside(Site site) {
        Listen listen =
                new Listen(List.of("side"), Site.PORT, Optional.of(IpAddress.parse(OTHER_VIP)), Set.of(Protocol.TCP));
        return new Desired(List.of(Site.proxy("aside", listen, Site.group(site::serverV4, 100))), Settings.DEFAULT);
    }

    private static String ask(Host client, String vip) throws IOException {
        try (Conversation conversation = Conversation.tcp(client, vip, Site.PORT)) {
            return conversation.ask();
        }
    }
}
