package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.model.SniRoute;
import io.weir.model.Target;
import io.weir.testing.LabTest;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests bulk data in both directions across a link with an MTU of 1,280 bytes, which client and server must discover.
 * The labels in the diagram show the four possible positions of that link.
 *
 * <pre>
 *   client ── r1 ─────────── r2 ──────────── lb ──────────── r3 ─────────── r4 ── server
 *                CLIENT_SIDE    CLIENT_CABLE    SERVER_CABLE    SERVER_SIDE
 * </pre>
 *
 * An ICMP error from r3 or r4 quotes a packet that Weir has translated, so Weir must translate the error back.
 */
@LabTest
@ParameterizedClass(name = "{0}")
@EnumSource(names = {"TC", "NATIVE", "GENERIC"})
class PathMtuTest {

    private static final int SMALL_MTU = 1280;
    private static final int MEGABYTES = 4;

    /** The listener port on which IPv4 clients get IPv6 targets, and IPv6 clients get IPv4 targets. */
    private static final int CROSS_FAMILY_PORT = 9001;

    /** The IPv4 and IPv6 prefixes of one link. Its client-side address ends in 1, and its server-side address in 2. */
    private record Subnet(String v4, String v6) {
        String v4(int host) {
            return v4 + host;
        }

        String v6(int host) {
            return v6 + host;
        }
    }

    private static final List<Subnet> SUBNETS = List.of(
            new Subnet("198.51.100.", "2001:db8:1::"),
            new Subnet("10.1.0.", "fd01::"),
            new Subnet("192.0.2.", "2001:db8::"),
            new Subnet("10.2.0.", "fd02::"),
            new Subnet("10.3.0.", "fd03::"),
            new Subnet("10.4.0.", "fd04::"));

    private static final Subnet CLIENT_SUBNET = SUBNETS.getFirst();
    private static final Subnet SERVER_SUBNET = SUBNETS.getLast();

    /** The IPv4 and IPv6 VIPs of the full NAT proxies. */
    private static final OfficeNetwork.DualStack FULL_NAT_VIPS = OfficeNetwork.SPARE;

    private static final OfficeNetwork.DualStack NAT_SOURCE =
            new OfficeNetwork.DualStack(SUBNETS.get(3).v4(1), SUBNETS.get(3).v6(1));

    /** Which link between the client and the server has the small MTU. See the diagram above the class. */
    private enum Bottleneck {
        CLIENT_SIDE,
        CLIENT_CABLE,
        SERVER_CABLE,
        SERVER_SIDE
    }

    private static Lab lab;
    private static Host client;
    private static Host server;
    private static List<Link> links;
    private static Echo echo;
    private static Weir weir;

    @Parameter
    XdpMode mode;

    private Link bottleneckLink;

    @BeforeAll
    static void build() {
        lab = new Lab();
        List<Host> hosts = List.of("client", "r1", "r2", "lb", "r3", "r4", "server").stream()
                .map(lab::host)
                .toList();
        hosts.subList(1, 6).forEach(Host::enableForwarding);
        client = hosts.getFirst();
        server = hosts.getLast();
        links = IntStream.range(0, SUBNETS.size())
                .mapToObj(i -> connect(hosts.get(i), hosts.get(i + 1), SUBNETS.get(i)))
                .toList();
        Host balancer = hosts.get(3);
        balancer.address(
                "left",
                Site.VIP_V4 + "/32",
                Site.VIP_V6 + "/128",
                FULL_NAT_VIPS.v4() + "/32",
                FULL_NAT_VIPS.v6() + "/128");
        for (int i = 0; i < hosts.size(); i++) {
            addRoutes(hosts, i);
        }
        echo = Echo.serve(server, MEGABYTES);
        NamedEchoServer.start(server, "tenant", SniSite.EXACT_PORT);
        weir = new Weir(balancer, "weir");
    }

    /**
     * Switches the running node to this attach mode. Checksum and segmentation offloads are enabled only in TC mode,
     * because XDP needs frames as they appear on a wire.
     */
    @BeforeParameterizedClassInvocation
    static void switchMode(XdpMode mode) {
        links.forEach(Link::withoutOffloads);
        weir.runOrReconfigure(weir.configText(desired(mode)));
        assertThat(weir.attachMode("left")).isEqualToIgnoringCase(mode.name());
        if (mode == XdpMode.TC) {
            links.forEach(Link::withOffloads);
        }
    }

    private static Link connect(Host host, Host right, Subnet subnet) {
        Link link = lab.link(host, "right", right, "left");
        host.address("right", subnet.v4(1) + "/24", subnet.v6(1) + "/64");
        right.address("left", subnet.v4(2) + "/24", subnet.v6(2) + "/64");
        return link;
    }

    /** Adds routes on the host {@code hosts.get(index)} to all subnets that are not directly connected to it. */
    private static void addRoutes(List<Host> hosts, int index) {
        List<String> routes = new ArrayList<>();
        for (int i = 0; i < SUBNETS.size(); i++) {
            if (i < index - 1 || i > index) {
                Subnet destination = SUBNETS.get(i);
                Subnet via = SUBNETS.get(i > index ? index : index - 1);
                int gateway = i > index ? 2 : 1;
                routes.add("route add " + destination.v4(0) + "/24 via " + via.v4(gateway));
                routes.add("route add " + destination.v6(0) + "/64 via " + via.v6(gateway));
            }
        }
        hosts.get(index).ip(routes.toArray(String[]::new));
    }

    private static Desired desired(XdpMode mode) {
        return new Desired(
                List.of(
                        echoProxy("echo", Site.VIP_V4, SERVER_SUBNET.v4(2)),
                        echoProxy("echo6", Site.VIP_V6, SERVER_SUBNET.v6(2)),
                        echoProxy("full", FULL_NAT_VIPS.v4(), SERVER_SUBNET.v4(2))
                                .with(ProxyOption.MODE, Mode.FULL_NAT),
                        echoProxy("full6", FULL_NAT_VIPS.v6(), SERVER_SUBNET.v6(2))
                                .with(ProxyOption.MODE, Mode.FULL_NAT),
                        crossFamilyProxy("across", FULL_NAT_VIPS.v4(), SERVER_SUBNET.v6(2)),
                        crossFamilyProxy("across6", FULL_NAT_VIPS.v6(), SERVER_SUBNET.v4(2)),
                        sniProxy("https", Site.VIP_V4, SERVER_SUBNET.v4(2)),
                        sniProxy("https6", Site.VIP_V6, SERVER_SUBNET.v6(2))),
                Settings.DEFAULT.withXdpMode(mode));
    }

    private static Proxy echoProxy(String name, String vip, String server) {
        Listen listen =
                new Listen(List.of("left"), Site.ECHO_PORT, Optional.of(IpAddress.parse(vip)), Set.of(Protocol.TCP));
        return Site.proxy(name, listen, new Group(List.of(Target.of(Endpoint.of(server, Site.ECHO_PORT)))));
    }

    private static Proxy crossFamilyProxy(String name, String vip, String server) {
        Listen listen =
                new Listen(List.of("left"), CROSS_FAMILY_PORT, Optional.of(IpAddress.parse(vip)), Set.of(Protocol.TCP));
        return Site.proxy(name, listen, new Group(List.of(Target.of(Endpoint.of(server, SniSite.EXACT_PORT)))))
                .with(ProxyOption.MODE, Mode.FULL_NAT);
    }

    private static Proxy sniProxy(String name, String vip, String server) {
        Listen listen =
                new Listen(List.of("left"), SniSite.PORT, Optional.of(IpAddress.parse(vip)), Set.of(Protocol.TCP));
        Group group = new Group(List.of(Target.of(Endpoint.of(server, SniSite.EXACT_PORT))));
        return new Proxy(
                name, listen, group, List.of(), List.of(new SniRoute("a.test", group, false)), false, Optional.empty());
    }

    @AfterAll
    static void close() {
        lab.close();
    }

    private void lowerMtu(Bottleneck bottleneck) {
        bottleneckLink = links.get(1 + bottleneck.ordinal());
        setMtu(SMALL_MTU);
    }

    private void setMtu(int bytes) {
        bottleneckLink.mtu(bytes);
        if (bottleneckLink == links.get(1 + Bottleneck.SERVER_CABLE.ordinal())) {
            // Wait for Weir to refresh its cached MTU. With the old value, Weir could forward an oversized GSO packet
            // instead of sending an ICMP error.
            weir.awaitFreshNextHops();
        }
    }

    /** Restores the MTU and deletes the path MTUs that the hosts have learned. */
    @AfterEach
    void restoreMtu() {
        setMtu(1500);
        List.of(client, server).forEach(Host::flushPathMtus);
    }

    @ParameterizedTest(name = "{0}, {1}")
    @CsvSource({
        "CLIENT_SIDE, 4", "CLIENT_SIDE, 6", "SERVER_SIDE, 4", "SERVER_SIDE, 6",
        "CLIENT_CABLE, 4", "CLIENT_CABLE, 6", "SERVER_CABLE, 4", "SERVER_CABLE, 6"
    })
    void both_ends_discover_a_path_mtu_of_1280_and_no_byte_is_lost(Bottleneck bottleneck, int family) throws Exception {
        lowerMtu(bottleneck);

        echo.assertRoundTrip(client, family == 4 ? Site.VIP_V4 : Site.VIP_V6);

        int clientPathMtu = client.pathMtu(family == 4 ? Site.VIP_V4 : Site.VIP_V6);
        int serverPathMtu = server.pathMtu(family == 4 ? CLIENT_SUBNET.v4(1) : CLIENT_SUBNET.v6(1));
        Measurements.report(
                "%s: %d MB echoed over IPv%d with an MTU of 1,280 at %s; the client learned %d, the server %d",
                mode, echo.megabytes(), family, bottleneck, clientPathMtu, serverPathMtu);
        assertThat(clientPathMtu).isEqualTo(SMALL_MTU);
        assertThat(serverPathMtu).isEqualTo(SMALL_MTU);
    }

    @ParameterizedTest
    @EnumSource
    void path_mtu_discovery_works_with_sni_routing_and_a_large_client_hello(Bottleneck bottleneck) throws Exception {
        lowerMtu(bottleneck);

        for (String vip : List.of(Site.VIP_V4, Site.VIP_V6)) {
            try (EchoConnection connection = EchoConnection.open(client, vip, SniSite.PORT)) {
                connection.sendAndReadName(EchoConnection.clientHello("a.test", 1700));
                connection.exchange(1);
            }
            assertThat(server.pathMtu(vip.contains(":") ? CLIENT_SUBNET.v6(1) : CLIENT_SUBNET.v4(1)))
                    .isEqualTo(SMALL_MTU);
        }
    }

    @ParameterizedTest
    @EnumSource
    void path_mtu_discovery_works_in_full_nat(Bottleneck bottleneck) throws Exception {
        lowerMtu(bottleneck);

        for (String vip : FULL_NAT_VIPS.both()) {
            echo.assertRoundTrip(client, vip);
            assertThat(client.pathMtu(vip)).isEqualTo(SMALL_MTU);
            assertThat(server.pathMtu(NAT_SOURCE.sameFamilyAs(vip))).isEqualTo(SMALL_MTU);
        }
    }

    @ParameterizedTest
    @EnumSource
    void the_reported_path_mtu_is_adjusted_by_20_bytes_when_translating_between_ipv4_and_ipv6(Bottleneck bottleneck)
            throws Exception {
        lowerMtu(bottleneck);
        boolean isNearClient = bottleneck == Bottleneck.CLIENT_SIDE || bottleneck == Bottleneck.CLIENT_CABLE;

        for (String vip : FULL_NAT_VIPS.both()) {
            try (EchoConnection connection = EchoConnection.open(client, vip, CROSS_FAMILY_PORT)) {
                connection.sendAndReadName(new byte[0]);
                connection.exchange(1);
            }
            int headerDeltaBytes = vip.contains(":") ? 20 : -20;
            assertThat(client.pathMtu(vip)).isEqualTo(isNearClient ? SMALL_MTU : SMALL_MTU + headerDeltaBytes);
            assertThat(server.pathMtu(NAT_SOURCE.swapped().sameFamilyAs(vip)))
                    .isEqualTo(isNearClient ? SMALL_MTU - headerDeltaBytes : SMALL_MTU);
        }
    }
}
