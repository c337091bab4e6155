// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.doctor.BackendChecks;
import io.weir.cli.setup.SetupHost;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.Settings.XdpMode;
import io.weir.node.host.Finding;
import io.weir.testing.TunnelDecapsulator;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;

/**
 * Tests direct server return in an {@link OfficeNetwork}. One server is on the load balancer's switch and is reached by
 * its MAC address. The other server is behind the router and is reached through a tunnel.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class DirectReturnCases {

    private static final int L2_PORT = Site.SERVER_PORT;
    private static final int L2_BULK_PORT = 7001;
    private static final String DSR = ":mode :dsr ";
    /** @param crossFamily whether the server and the VIP are in different address families */
    private record Tunnel(String encapsulation, boolean crossFamily, int port) {

        String proxies(int port) {
            OfficeNetwork.DualStack target = crossFamily
                    ? new OfficeNetwork.DualStack(OfficeNetwork.FAR.v6(), OfficeNetwork.FAR.v4())
                    : OfficeNetwork.FAR;
            return OfficeNetwork.proxies(port, target, port, DSR + ":encapsulation :" + encapsulation);
        }

        int bulkPort() {
            return port + 100;
        }

        int overheadBytes(String vip) {
            return (vip.contains(":") == crossFamily ? 20 : 40) + (encapsulation.equals("gue") ? 8 : 0);
        }
    }

    private static final List<Tunnel> TUNNELS = List.of(
            new Tunnel("ipip", false, 7011),
            new Tunnel("ipip", true, 7012),
            new Tunnel("gue", false, 7013),
            new Tunnel("gue", true, 7014));

    private static final String SETTINGS = ":admin-api {:enabled true} :health-check-enabled true"
            + " :health-check-defaults {:type :tcp :interval-ms 1000 :timeout-ms 1000}";

    @Parameter
    XdpMode mode;

    private final OfficeNetwork office;

    DirectReturnCases(OfficeNetwork office) {
        this.office = office;
    }

    @BeforeAll
    void build() {
        office.weir.writeConfig(office.configuration(proxies(), ""));
        for (String proxy : List.of("p8080-4", "p8080-6")) {
            String script = backendScript(proxy);
            List.of(office.near, office.far).forEach(server -> server.run(script));
        }
        office.far.run(TunnelDecapsulator.command("eth0", office.lab.file("unwrap.o")));
        // Bind the servers to the VIP, so that their UDP replies have the VIP as the source address.
        for (String vip : OfficeNetwork.VIP.both()) {
            Backend.start(office.near, "near", new InetSocketAddress(vip, L2_PORT));
            TUNNELS.forEach(tunnel -> Backend.start(office.far, "far", new InetSocketAddress(vip, tunnel.port())));
        }
        NamedEchoServer.start(office.near, "near", L2_BULK_PORT);
        TUNNELS.forEach(tunnel -> NamedEchoServer.start(office.far, "far", tunnel.bulkPort()));
        NamedEchoServer.start(office.neighbour, "unprepared", 7003);
        NamedEchoServer.start(office.near, "without a tunnel", 7005);
    }

    @BeforeParameterizedClassInvocation
    void switchTo(XdpMode nextMode) {
        office.switchMode(nextMode, SETTINGS);
        if (nextMode != XdpMode.NATIVE) { // skip this check in the first round (NATIVE): Weir is not running yet
            assertThat(health()).isEmpty();
        }
        office.client.setEphemeralPorts(25_000 + 10_000 * nextMode.ordinal(), 10_000);
        office.weir.runOrReconfigure(office.configuration(proxies(), SETTINGS));
        assertThat(office.weir.attachMode("eth0")).isEqualToIgnoringCase(nextMode.name());
    }

    /** Removes the VIP from the host "far", because other tests use that host as a client. */
    @AfterAll
    void removeVip() {
        office.far.ip("addr flush to " + Site.VIP_V4 + "/32");
    }

    /** Returns the server setup script that {@code weir backend} prints. The systemd unit at its end is cut off. */
    private String backendScript(String proxy) {
        String file = office.lab.file("weir.edn").toString();
        String script = String.join(
                "\n", office.weir.startCommand("backend", proxy, "-c", file).awaitSuccess());
        return script.substring(0, script.indexOf("# The same at each boot"));
    }

    private static String proxies() {
        return OfficeNetwork.proxies(L2_PORT, OfficeNetwork.NEAR, L2_PORT, DSR)
                + OfficeNetwork.proxies(L2_BULK_PORT, OfficeNetwork.NEAR, L2_BULK_PORT, DSR)
                + TUNNELS.stream()
                        .map(tunnel -> tunnel.proxies(tunnel.port()) + tunnel.proxies(tunnel.bulkPort()))
                        .collect(Collectors.joining())
                + OfficeNetwork.proxies(7003, OfficeNetwork.NEIGHBOUR, 7003, DSR)
                + OfficeNetwork.proxies(7004, OfficeNetwork.NEIGHBOUR, 7004, DSR)
                + OfficeNetwork.proxies(
                        7005,
                        new OfficeNetwork.DualStack(OfficeNetwork.NEAR.v6(), OfficeNetwork.NEAR.v4()),
                        7005,
                        DSR + ":encapsulation :gue");
    }

    private static List<Integer> ports() {
        return Stream.concat(Stream.of(L2_PORT), TUNNELS.stream().map(Tunnel::port))
                .toList();
    }

    @Test
    @Order(2)
    void servers_see_the_client_address_over_tcp_and_udp() throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            for (int port : ports()) {
                for (EchoClient connection :
                        List.of(EchoClient.tcp(office.client, vip, port), EchoClient.udp(office.client, vip, port))) {
                    try (connection) {
                        assertThat(connection.request()).isEqualTo(port == L2_PORT ? "near" : "far");
                    }
                }
            }
        }
    }

    @Test
    @Order(2)
    void full_size_packets_without_df_are_fragmented_to_fit_the_tunnel() throws Exception {
        Host client = office.client;
        for (Tunnel tunnel : TUNNELS) {
            try (StrictUdpClient udp =
                            client.withoutDontFragment(() -> StrictUdpClient.open(client, Site.VIP_V4, tunnel.port()));
                    EchoConnection tcp = client.withoutDontFragment(
                            () -> EchoConnection.open(client, Site.VIP_V4, tunnel.bulkPort()))) {
                int largestThatFits = 1472 - tunnel.overheadBytes(Site.VIP_V4);
                for (int bytes : List.of(1472, largestThatFits, largestThatFits + 1, 9000)) {
                    udp.exchange(bytes);
                }
                tcp.sendAndReadName(new byte[0]);
                tcp.exchange(1);
            }
            assertThat(client.pathMtu(Site.VIP_V4)).as("%s", tunnel).isEqualTo(1500);
        }
    }

    /** Undoes the MTU changes before the tests are repeated in another XDP mode. */
    @AfterParameterizedClassInvocation
    void restoreMtu() {
        office.router.run("ip link set far mtu 1500");
        office.far.run("ip route change default via 10.80.1.1; ip -6 route change default via fd80:1::1");
        List.of(office.balancer, office.client).forEach(Host::flushPathMtus);
    }

    @Test
    @Order(4)
    void bulk_data_arrives_intact_through_a_tunnel_with_an_mtu_of_1400() throws Exception {
        office.router.run("ip link set far mtu 1400");
        office.far.run(
                "ip route change default via 10.80.1.1 mtu 1400 advmss 1460; ip -6 route change default via fd80:1::1 mtu 1400 advmss 1440");
        for (String vip : OfficeNetwork.VIP.both()) {
            exchange(vip, L2_BULK_PORT);
            for (Tunnel tunnel : TUNNELS) {
                office.client.flushPathMtus();
                exchange(vip, tunnel.bulkPort());
                assertThat(office.client.ip("route get " + vip))
                        .as("%s", tunnel)
                        .contains(" mtu " + (1400 - tunnel.overheadBytes(vip)));
            }
        }
        for (String server : OfficeNetwork.FAR.both()) {
            assertThat(office.balancer.run("ip route get " + server)).contains(" mtu 1400");
        }
    }

    private void exchange(String vip, int port) throws Exception {
        try (EchoConnection connection = EchoConnection.open(office.client, vip, port)) {
            connection.sendAndReadName(new byte[0]);
            connection.exchange(2);
        }
    }

    @Test
    @Order(3)
    void dsr_health_checks_detect_a_server_that_lacks_the_VIP() {
        Await.until(
                "the checks have results",
                () -> health().values().stream().noneMatch(health -> health.startsWith("unknown")));
        Map<String, String> health = health();
        for (String family : List.of("-4", "-6")) {
            ports().forEach(port -> assertThat(health.get("p" + port + family)).startsWith("healthy"));
            awaitHint("p7005" + family, "it lacks that address or the tunnel");
            awaitHint("p7003" + family, "it answers at its own address, but not at the VIP");
            assertThat(health.get("p7004" + family)).doesNotContain("at its own address");
        }
    }

    @Test
    @Order(1)
    void the_doctor_command_detects_a_server_that_answers_ARP_for_the_VIP() {
        assertThat(arpFindings()).noneMatch(line -> line.contains("answers ARP"));
        office.near.sysctl("net.ipv4.conf.all.arp_ignore=0");
        try {
            assertThat(arpFindings())
                    .anyMatch(line -> line.contains("the backend 192.0.2.21")
                            && line.contains("answers ARP for the VIP 192.0.2.80"));
        } finally {
            office.near.sysctl("net.ipv4.conf.all.arp_ignore=1");
        }
    }

    /** Waits until the proxy's health status contains the given text. */
    private void awaitHint(String proxy, String hint) {
        Await.until(proxy + " reports: " + hint, () -> health().get(proxy).contains(hint));
    }

    private List<String> arpFindings() {
        Desired desired = ConfigFile.parse(office.configuration(proxies(), ""), "weir.edn");
        return office.balancer.in(() -> new BackendChecks(desired, new SetupHost()).arpForVips()).stream()
                .map(Finding::text)
                .toList();
    }

    /** Maps each proxy's name to the health of its first target: the status, a space, and the details as JSON. */
    private Map<String, String> health() {
        Map<String, String> health = new HashMap<>();
        new LabAdminClient(office.balancer)
                .get("health")
                .forEach(proxy -> health.put(
                        proxy.path("proxy-name").asText(),
                        (proxy.at("/targets/0/status").asText() + " " + proxy.at("/targets/0"))));
        return health;
    }
}
