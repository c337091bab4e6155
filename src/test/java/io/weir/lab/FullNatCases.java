// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.lab.EchoClient.EchoReply;
import io.weir.lab.OfficeNetwork.DualStack;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Tests full NAT in the {@link OfficeNetwork}. This mode needs no changes to the servers or their routes. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class FullNatCases {

    /**
     * Enables the metrics and the admin API. The tests share one node, and a reload cannot disable these features, so
     * every test's configuration must include them.
     */
    static final String API_AND_METRICS = ":metrics {:enabled true} :admin-api {:enabled true}";

    private static final String FULL_NAT = ":mode :full-nat ";
    private static final int TARGET_PORT = 8085;
    private static final int TO_NEAR = 80;
    private static final int TO_FAR = 81;
    private static final int TO_CONTAINER = 82;
    private static final int TO_THIS_HOST = 83;
    private static final int FROM_SPARE_SOURCE = 84;

    private final OfficeNetwork office;
    private Echo echo;

    FullNatCases(OfficeNetwork office) {
        this.office = office;
    }

    @BeforeAll
    void build() {
        List.of(office.near, office.far, office.container, office.balancer)
                .forEach(host -> Backend.start(host, host.role(), TARGET_PORT));
        echo = Echo.serve(office.far, 16);
        NamedEchoServer.start(office.far, "tenant", SniSite.EXACT_PORT);
        office.weir.runOrReconfigure(office.configuration(
                OfficeNetwork.proxies(TO_NEAR, OfficeNetwork.NEAR, TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(TO_FAR, OfficeNetwork.FAR, TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(TO_CONTAINER, OfficeNetwork.CONTAINER, TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(TO_THIS_HOST, OfficeNetwork.BALANCER, TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(
                                FROM_SPARE_SOURCE,
                                OfficeNetwork.FAR,
                                TARGET_PORT,
                                FULL_NAT + ":source-addresses [\"192.0.2.81\" \"2001:db8::81\"]")
                        + OfficeNetwork.proxies(Site.ECHO_PORT, OfficeNetwork.FAR, Site.ECHO_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(
                                SniSite.PORT,
                                OfficeNetwork.FAR,
                                TARGET_PORT,
                                FULL_NAT
                                        + ":sni-routes [{:sni-hostname \"a.test\" :target {:ip \"TARGET\" :port 7001}}]"),
                ":health-check-enabled true :health-check-defaults {:type :tcp :interval-ms 1000 :timeout-ms 1000} "
                        + API_AND_METRICS));
    }

    /** Checks which server answers and which source address it sees. Covers TCP and UDP over IPv4 and IPv6. */
    private static void assertServerAndSource(Host client, int port, String server, DualStack source)
            throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            for (EchoClient connection :
                    List.of(EchoClient.tcp(client, vip, port), EchoClient.udp(client, vip, port))) {
                try (connection) {
                    assertThat(connection.requestDetails())
                            .extracting(EchoReply::server, EchoReply::address)
                            .containsExactly(server, source.sameFamilyAs(vip));
                }
            }
        }
    }

    @Test
    void the_nat_source_defaults_to_the_VIP_if_the_target_is_in_the_local_subnet() throws IOException {
        for (Host client : List.of(office.client, office.neighbour, office.near)) {
            assertServerAndSource(client, TO_NEAR, "near", OfficeNetwork.VIP);
        }
    }

    @Test
    void the_nat_source_defaults_to_the_host_address_if_the_target_is_behind_a_router() throws IOException {
        assertServerAndSource(office.client, TO_FAR, "far", OfficeNetwork.BALANCER);
        assertServerAndSource(office.client, FROM_SPARE_SOURCE, "far", OfficeNetwork.SPARE);
    }

    @Test
    void a_target_in_a_container_sees_connections_come_from_its_gateway_address() throws IOException {
        assertServerAndSource(office.client, TO_CONTAINER, "container", OfficeNetwork.CONTAINERS_GATEWAY);
        // A server that runs directly on the load balancer's host, outside any container, sees the client's address.
        assertServerAndSource(office.client, TO_THIS_HOST, "lb", OfficeNetwork.CLIENT);
    }

    @Test
    void the_explain_command_reports_that_a_target_runs_on_the_load_balancer_host() {
        String steps = new LabAdminClient(office.balancer)
                .get("explain?client=%s&vip=%s:%d".formatted(OfficeNetwork.CLIENT.v4(), Site.VIP_V4, TO_THIS_HOST))
                .path("steps")
                .toString();
        assertThat(steps).contains("the target sees the client, and runs on this host");
    }

    @Test
    void a_full_nat_node_does_not_route_packets_addressed_directly_to_a_target() {
        for (String target : OfficeNetwork.CONTAINER.both()) {
            office.neighbour.ip("route replace " + target + " via " + OfficeNetwork.BALANCER.sameFamilyAs(target));
        }
        assertThat(office.balancer
                        .run(
                                "sysctl -n net.ipv4.conf.eth0.forwarding net.ipv4.conf.container.forwarding net.ipv6.conf.all.forwarding")
                        .lines())
                .containsOnly("0");
        for (String target : OfficeNetwork.CONTAINER.both()) {
            assertThatThrownBy(
                            () -> EchoClient.tcp(office.neighbour, new InetSocketAddress(0), target, TARGET_PORT, 200))
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    void data_arrives_intact_in_bulk_transfers_and_on_sni_routed_connections() throws Exception {
        for (String vip : OfficeNetwork.VIP.both()) {
            echo.assertRoundTrip(office.client, vip);
            try (EchoConnection connection = EchoConnection.open(office.client, vip, SniSite.PORT)) {
                assertThat(connection.sendAndReadName(EchoConnection.clientHello("a.test", 1700)))
                        .isEqualTo("tenant");
                connection.exchange(2);
            }
        }
    }

    @Test
    void fragmented_datagrams_arrive_in_both_directions() throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            try (EchoClient udp = EchoClient.udp(office.client, vip, TO_FAR)) {
                assertThat(udp.requestDetails("x".repeat(5000)).address())
                        .isEqualTo(OfficeNetwork.BALANCER.sameFamilyAs(vip));
            }
        }
    }

    @Test
    void the_connection_list_shows_both_the_client_address_and_the_nat_source_address() throws IOException {
        try (EchoClient connection = EchoClient.tcp(office.client, Site.VIP_V4, FROM_SPARE_SOURCE)) {
            String source = OfficeNetwork.SPARE.v4() + ":"
                    + connection.requestDetails().client().getPort() + " ";
            assertThat(office.weir.commandOutput("connections", "--limit", "100000"))
                    .filteredOn(line -> (line + " ").contains(source) && line.contains("tcp"))
                    .singleElement()
                    .asString()
                    .contains(
                            OfficeNetwork.CLIENT.v4() + ":" + connection.local().getPort());
            Await.until(
                    "the port is counted",
                    () -> office.balancer
                            .run("curl -s http://127.0.0.1:9090/metrics")
                            .lines()
                            .anyMatch(line -> line.matches("lb_source_ports_used\\{.*p84-4.*} [1-9].*")));
        }
        assertThat(new LabAdminClient(office.balancer)
                        .get("status")
                        .path("sources")
                        .toString())
                .contains(OfficeNetwork.SPARE.v4(), OfficeNetwork.BALANCER.v6(), OfficeNetwork.VIP.v4());
    }

    @Test
    void no_translated_source_port_is_in_the_ephemeral_range_of_the_host() {
        List<Integer> ports = ParallelClients.repeat(300, () -> {
            try (EchoClient connection = EchoClient.tcp(office.client, Site.VIP_V4, TO_FAR)) {
                return connection.requestDetails().client().getPort();
            }
        });
        assertThat(office.balancer.run("sysctl -n net.ipv4.ip_local_port_range"))
                .containsPattern("32768\\s+60999");
        assertThat(ports).allMatch(port -> port >= 1024 && (port < 32_768 || port > 60_999));
    }
}
