// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.lab.Conversation.Seen;
import io.weir.lab.Office.At;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Tests full NAT in the {@link Office} network. The servers and their routes need no changes for this mode. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class FullNatCases {

    /**
     * Settings that enable the metrics and the admin API. Every test that reloads the shared node must include them,
     * because a reload cannot turn these features off.
     */
    static final String API_AND_METRICS = ":metrics {:enabled true} :admin-api {:enabled true}";

    private static final String FULL = ":mode :full-nat ";
    private static final int SERVED = 8085;
    private static final int TO_NEAR = 80;
    private static final int TO_FAR = 81;
    private static final int TO_CONTAINER = 82;
    private static final int TO_THIS_HOST = 83;
    private static final int BY_SPARE = 84;

    private final Office office;
    private Echo echo;

    FullNatCases(Office office) {
        this.office = office;
    }

    @BeforeAll
    void build() {
        List.of(office.near, office.far, office.container, office.balancer)
                .forEach(host -> Backend.start(host, host.role(), SERVED));
        echo = Echo.serve(office.far, 16);
        Tenant.start(office.far, "tenant", SniSite.EXACT_PORT);
        office.weir.runOrReconfigure(office.configuration(
                Office.proxies(TO_NEAR, Office.NEAR, SERVED, FULL)
                        + Office.proxies(TO_FAR, Office.FAR, SERVED, FULL)
                        + Office.proxies(TO_CONTAINER, Office.CONTAINER, SERVED, FULL)
                        + Office.proxies(TO_THIS_HOST, Office.BALANCER, SERVED, FULL)
                        + Office.proxies(
                                BY_SPARE,
                                Office.FAR,
                                SERVED,
                                FULL + ":source-addresses [\"192.0.2.81\" \"2001:db8::81\"]")
                        + Office.proxies(Site.ECHO_PORT, Office.FAR, Site.ECHO_PORT, FULL)
                        + Office.proxies(
                                SniSite.PORT,
                                Office.FAR,
                                SERVED,
                                FULL + ":sni-routes [{:sni-hostname \"a.test\" :target {:ip \"TARGET\" :port 7001}}]"),
                ":health-check-enabled true :health-check-defaults {:type :tcp :interval-ms 1000 :timeout-ms 1000} "
                        + API_AND_METRICS));
    }

    /** Checks which server answers and which source address it sees. Covers TCP and UDP over IPv4 and IPv6. */
    private static void assertSeen(Host from, int port, String server, At source) throws IOException {
        for (String vip : Office.VIP.both()) {
            for (Conversation open : List.of(Conversation.tcp(from, vip, port), Conversation.udp(from, vip, port))) {
                try (open) {
                    assertThat(open.seen())
                            .extracting(Seen::server, Seen::address)
                            .containsExactly(server, source.like(vip));
                }
            }
        }
    }

    @Test
    void the_nat_source_defaults_to_the_VIP_if_the_target_is_in_the_local_subnet() throws IOException {
        for (Host from : List.of(office.client, office.neighbour, office.near)) {
            assertSeen(from, TO_NEAR, "near", Office.VIP);
        }
    }

    @Test
    void the_nat_source_defaults_to_the_host_address_if_the_target_is_behind_a_router() throws IOException {
        assertSeen(office.client, TO_FAR, "far", Office.BALANCER);
        assertSeen(office.client, BY_SPARE, "far", Office.SPARE);
    }

    @Test
    void a_container_sees_its_gateway_as_the_source_address() throws IOException {
        assertSeen(office.client, TO_CONTAINER, "container", Office.CONTAINERS_GATEWAY);
        // A server that runs directly on the load balancer's host, outside any container, sees the client's address.
        assertSeen(office.client, TO_THIS_HOST, "lb", Office.CLIENT);
    }

    @Test
    void the_explain_command_reports_that_a_target_runs_on_the_load_balancer_host() {
        String steps = new Console(office.balancer)
                .get("explain?client=%s&vip=%s:%d".formatted(Office.CLIENT.v4(), Site.VIP_V4, TO_THIS_HOST))
                .path("steps")
                .toString();
        assertThat(steps).contains("the target sees the client, and runs on this host");
    }

    @Test
    void a_full_nat_node_does_not_route_packets_addressed_directly_to_a_target() {
        for (String target : Office.CONTAINER.both()) {
            office.neighbour.ip("route replace " + target + " via " + Office.BALANCER.like(target));
        }
        assertThat(office.balancer
                        .run(
                                "sysctl -n net.ipv4.conf.eth0.forwarding net.ipv4.conf.container.forwarding net.ipv6.conf.all.forwarding")
                        .lines())
                .containsOnly("0");
        for (String target : Office.CONTAINER.both()) {
            assertThatThrownBy(() -> Conversation.tcp(office.neighbour, new InetSocketAddress(0), target, SERVED, 200))
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    void bulk_data_and_sni_connections_arrive_intact() throws Exception {
        for (String vip : Office.VIP.both()) {
            echo.returnsTo(office.client, vip);
            try (Visit visit = Visit.open(office.client, vip, SniSite.PORT)) {
                assertThat(visit.greet(Visit.hello("a.test", 1700))).isEqualTo("tenant");
                visit.exchange(2);
            }
        }
    }

    @Test
    void fragmented_datagrams_arrive_in_both_directions() throws IOException {
        for (String vip : Office.VIP.both()) {
            try (Conversation udp = Conversation.udp(office.client, vip, TO_FAR)) {
                assertThat(udp.seen("x".repeat(5000)).address()).isEqualTo(Office.BALANCER.like(vip));
            }
        }
    }

    @Test
    void the_connection_list_shows_both_the_client_address_and_the_nat_source_address() throws IOException {
        try (Conversation open = Conversation.tcp(office.client, Site.VIP_V4, BY_SPARE)) {
            String source = Office.SPARE.v4() + ":" + open.seen().client().getPort() + " ";
            assertThat(office.weir.ask("connections", "--limit", "100000"))
                    .filteredOn(line -> (line + " ").contains(source) && line.contains("tcp"))
                    .singleElement()
                    .asString()
                    .contains(Office.CLIENT.v4() + ":" + open.local().getPort());
            Await.until(
                    "the port is counted",
                    () -> office.balancer
                            .run("curl -s http://127.0.0.1:9090/metrics")
                            .lines()
                            .anyMatch(line -> line.matches("lb_source_ports_used\\{.*p84-4.*} [1-9].*")));
        }
        assertThat(new Console(office.balancer).get("status").path("sources").toString())
                .contains(Office.SPARE.v4(), Office.BALANCER.v6(), Office.VIP.v4());
    }

    @Test
    void no_translated_source_port_is_in_the_ephemeral_range_of_the_host() {
        List<Integer> ports = Crowd.repeat(300, () -> {
            try (Conversation open = Conversation.tcp(office.client, Site.VIP_V4, TO_FAR)) {
                return open.seen().client().getPort();
            }
        });
        assertThat(office.balancer.run("sysctl -n net.ipv4.ip_local_port_range"))
                .containsPattern("32768\\s+60999");
        assertThat(ports).allMatch(port -> port >= 1024 && (port < 32_768 || port > 60_999));
    }
}
