// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.OfficeNetwork.DualStack;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests how full NAT fragments oversized IPv4 packets that have no Don't Fragment (DF) flag.
 *
 * <p>The tests add a host to the {@link OfficeNetwork}. The added host acts as both a target and a client, and its link
 * to the load balancer has an MTU of 1,400.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class FragmentationCases {

    private static final DualStack LOW_MTU_HOST = new DualStack("172.18.0.2", "fd18::2");
    private static final DualStack GATEWAY = new DualStack("172.18.0.1", "fd18::1");
    private static final int TARGET_PORT = 8089;
    private static final int BULK_TARGET_PORT = 7089;

    private static final String PROXY = """
            {:name "p%d" :mode :full-nat :listen {:interfaces ["eth0" "narrow"] :address "192.0.2.80" :port %<d}
             :default-target {:ip "%s" :port %d}}
            """;

    /** The direction in which packets exceed the MTU. */
    enum Direction {
        TO_THE_TARGET(50, LOW_MTU_HOST.v4()),
        TO_THE_CLIENT(52, OfficeNetwork.FAR.v4()),
        TO_AN_IPV6_TARGET(54, LOW_MTU_HOST.v6());

        private final int port;
        private final String target;

        Direction(int port, String target) {
            this.port = port;
            this.target = target;
        }

        int bulkPort() {
            return port + 1;
        }
    }

    private final OfficeNetwork office;
    private Host lowMtuHost;

    FragmentationCases(OfficeNetwork office) {
        this.office = office;
    }

    @BeforeAll
    void build() {
        lowMtuHost = office.lab.host("narrow");
        office.connectToGateway(office.balancer, GATEWAY, lowMtuHost, LOW_MTU_HOST)
                .mtu(1400);
        lowMtuHost.setEphemeralPorts(office.client.firstEphemeralPort(), 10_000);
        // Advertise an MSS that is too large for this link, so that TCP peers send segments that need fragmenting.
        lowMtuHost.run("ip route change default via %s advmss 1460; ip -6 route change default via %s advmss 1440"
                .formatted(GATEWAY.v4(), GATEWAY.v6()));
        lowMtuHost.run("ip route add %s dev eth0 advmss 1460; ip route add %s dev eth0 advmss 1440"
                .formatted(GATEWAY.v4(), GATEWAY.v6()));
        for (Host server : List.of(lowMtuHost, office.far)) {
            server.withoutDontFragment(() -> {
                NamedEchoServer.start(server, server.role(), BULK_TARGET_PORT);
                return Backend.start(server, server.role(), TARGET_PORT);
            });
        }
        StringBuilder proxies = new StringBuilder();
        for (Direction direction : Direction.values()) {
            proxies.append(PROXY.formatted(direction.port, direction.target, TARGET_PORT))
                    .append(PROXY.formatted(direction.bulkPort(), direction.target, BULK_TARGET_PORT));
        }
        office.weir.runOrReconfigure(office.configuration(proxies.toString(), FullNatCases.API_AND_METRICS));
    }

    @AfterEach
    void forgetPathMtus() {
        List.of(office.client, office.far).forEach(Host::flushPathMtus);
    }

    private Host client(Direction direction) {
        return direction == Direction.TO_THE_CLIENT ? lowMtuHost : office.client;
    }

    @ParameterizedTest
    @EnumSource
    void large_datagrams_without_the_dont_fragment_flag_all_arrive(Direction direction) throws IOException {
        Host client = client(direction);
        try (StrictUdpClient udp =
                client.withoutDontFragment(() -> StrictUdpClient.open(client, Site.VIP_V4, direction.port))) {
            for (int bytes : List.of(1440, 1372, 1373, 1401, 1472, 1473, 9000, 60_000)) {
                udp.exchange(bytes);
            }
        }
    }

    @ParameterizedTest
    @EnumSource
    void the_senders_path_mtu_stays_unchanged_when_weir_fragments_tcp_segments(Direction direction) throws Exception {
        Host client = client(direction);
        long fragmentedBefore = office.weir.packetCount("fragmented");
        try (EchoConnection connection =
                client.withoutDontFragment(() -> EchoConnection.open(client, Site.VIP_V4, direction.bulkPort()))) {
            connection.sendAndReadName(new byte[0]);
            connection.exchange(1);
        }
        assertThat(office.weir.packetCount("fragmented")).isGreaterThan(fragmentedBefore);
        assertThat(office.client.pathMtu(Site.VIP_V4)).isEqualTo(1500);
        assertThat(office.far.pathMtu(OfficeNetwork.BALANCER.v4())).isEqualTo(1500);
    }

    @Test
    void the_explain_endpoint_reports_that_large_datagrams_are_fragmented() {
        assertThat(new LabAdminClient(office.balancer)
                        .get("explain?udp=true&client=%s&vip=%s:%d"
                                .formatted(OfficeNetwork.CLIENT.v4(), Site.VIP_V4, Direction.TO_THE_TARGET.port))
                        .path("steps")
                        .toString())
                .contains("by narrow", "without DF that exceeds the next hop's MTU is fragmented");
    }

    @Test
    void path_mtu_discovery_works_for_packets_with_the_df_flag() throws Exception {
        try (EchoConnection connection =
                EchoConnection.open(office.client, Site.VIP_V4, Direction.TO_THE_TARGET.bulkPort())) {
            connection.sendAndReadName(new byte[10_000]);
        }
        assertThat(office.client.pathMtu(Site.VIP_V4)).isEqualTo(1400);
    }

    /** Runs last, because tracing switches packets to a slower code path, which other tests must not use. */
    @Test
    @Order(Integer.MAX_VALUE)
    void the_trace_of_a_fragmented_reply_omits_the_translated_addresses() throws IOException {
        int port = Direction.TO_THE_CLIENT.port;
        try (StrictUdpClient udp =
                lowMtuHost.withoutDontFragment(() -> StrictUdpClient.open(lowMtuHost, Site.VIP_V4, port))) {
            Program trace = office.weir.trace("--proxy", "p" + port);
            udp.exchange(1400);
            String reply = OfficeNetwork.FAR.v4() + ":" + TARGET_PORT + " > ";
            assertThat(trace.awaitLine(line -> line.contains(reply) && line.contains("(fragmented)")))
                    .endsWith(" B forwarded (fragmented)")
                    .doesNotContain("=>");
            trace.stop();
        }
        office.weir.awaitNoTrace();
    }
}
