package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.model.Target;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;

/**
 * Tests targets that run on the load balancer's own host, and targets that have only a link-local address.
 *
 * <pre>
 *   client ──┬── front (lb) back ── behind
 *           web1
 * </pre>
 *
 * The two servers, named "web1" and "behind", have the same link-local address. Only the IPv6 zone (the interface
 * "front" or "back") tells them apart.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class TargetAddressCases {

    private static final int CONNECTIONS = 50;
    private static final String LINK_LOCAL = "fe80::80";
    private static final int FRONT_LISTEN_PORT = 90;
    private static final int BACK_LISTEN_PORT = 91;

    /**
     * The port of the second link-local server. Both servers have the same address, and packets carry no IPv6 zone. So
     * only the port lets Weir tell their replies apart.
     */
    private static final int BACK_SERVER_PORT = 8081;

    /**
     * The target addresses on the load balancer's own host. There is an IPv4 and an IPv6 address for each of three
     * interfaces: loopback, client-side and server-side.
     */
    private static final List<String> LOCAL_ADDRESSES =
            List.of("127.0.0.1", "::1", "192.0.2.1", "2001:db8::1", "10.80.1.1", "fd80:1::1");

    @Parameter
    XdpMode mode;

    private final Site site;
    private final Weir weir;

    TargetAddressCases(Site site, Weir weir) {
        this.site = site;
        this.weir = weir;
    }

    @BeforeAll
    void build() {
        site.client().setEphemeralPorts(32_768, 28_000);
        Host backServer = site.addHost("behind", "back");
        Backend.start(backServer, "behind", BACK_SERVER_PORT);
        site.balancer().address("front", "fe80::1/64");
        site.balancer().address("back", "fe80::1/64", "10.80.1.1/24", "fd80:1::1/64");
        for (Host server : List.of(site.serverHost(1), backServer)) {
            server.run("ip -6 addr flush dev eth0");
            server.address("eth0", LINK_LOCAL + "/64");
            server.run("ip -6 route replace default via fe80::1 dev eth0");
        }
        LOCAL_ADDRESSES.forEach(ip -> Backend.start(site.balancer(), ip, new InetSocketAddress(ip, Site.SERVER_PORT)));
    }

    @BeforeParameterizedClassInvocation
    void switchMode(XdpMode mode) {
        List<Proxy> proxies = new ArrayList<>();
        proxies.add(proxy(FRONT_LISTEN_PORT, LINK_LOCAL + "%front", Site.SERVER_PORT));
        proxies.add(proxy(BACK_LISTEN_PORT, LINK_LOCAL + "%back", BACK_SERVER_PORT));
        localTargets(mode).forEach(address -> proxies.add(proxy(listenPort(address), address, Site.SERVER_PORT)));
        Desired desired = new Desired(proxies, Settings.DEFAULT.withXdpMode(mode));
        site.switchMode(mode, () -> weir.runOrReconfigure(weir.configText(desired)));
        assertThat(weir.attachMode("front")).isEqualToIgnoringCase(mode == XdpMode.AUTO ? "tc" : mode.name());
    }

    /** The local addresses to test as targets. Only TC mode supports ::1. */
    private static List<String> localTargets(XdpMode mode) {
        return LOCAL_ADDRESSES.stream()
                .filter(address -> mode == XdpMode.TC || !address.equals("::1"))
                .toList();
    }

    private static Proxy proxy(int port, String target, int targetPort) {
        Group group = new Group(List.of(Target.of(Endpoint.of(target, targetPort))));
        return Site.proxy("p" + port, Site.listen(Optional.of(vip(target)), port), group);
    }

    private static String vip(String address) {
        return address.contains(":") ? Site.VIP_V6 : Site.VIP_V4;
    }

    private static int listenPort(String localTarget) {
        return Site.PORT + LOCAL_ADDRESSES.indexOf(localTarget);
    }

    private void assertServedBy(String server, String vip, int port) {
        assertThat(ParallelClients.countByServer(CONNECTIONS, () -> EchoClient.tcp(site.client(), vip, port)))
                .containsExactly(Map.entry(server, CONNECTIONS));
        assertThat(ParallelClients.countByServer(CONNECTIONS, () -> EchoClient.udp(site.client(), vip, port)))
                .containsExactly(Map.entry(server, CONNECTIONS));
    }

    @Test
    void a_target_can_run_on_the_load_balancer_itself() throws Exception {
        for (String address : localTargets(mode)) {
            assertServedBy(address, vip(address), listenPort(address));
            try (EchoClient datagrams = EchoClient.udp(site.client(), vip(address), listenPort(address))) {
                assertThat(datagrams.request("x".repeat(8192))).isEqualTo(address);
            }
        }
        Measurements.report(
                "%s: %d TCP connections and UDP sockets each to %s on the load balancer",
                mode, CONNECTIONS, localTargets(mode));
    }

    @Test
    void a_link_local_target_on_a_backend_interface_is_reachable() {
        assertServedByLinkLocal("behind", BACK_LISTEN_PORT);
    }

    @Test
    void a_link_local_target_on_the_client_interface_is_reachable() {
        assertServedByLinkLocal("web1", FRONT_LISTEN_PORT);
    }

    private void assertServedByLinkLocal(String server, int port) {
        long forwarded = weir.packetCount("link_local");
        long unreachable = weir.packetCount("link_unreachable");
        assertServedBy(server, Site.VIP_V6, port);
        assertThat(weir.packetCount("link_local")).isGreaterThan(forwarded);
        assertThat(weir.packetCount("link_unreachable")).isEqualTo(unreachable);
        Measurements.report(
                "%s: %d TCP connections and UDP sockets to %s on %s", mode, CONNECTIONS, LINK_LOCAL, server);
    }
}
