// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.engine.Tally;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.engine.image.TargetCounters.Reading;
import io.weir.lab.Await;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.DataPathCounts.Traffic;
import io.weir.testing.KernelTest;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that counters and connection listings agree on when a connection is open. Also tests that each proxy is counted
 * separately.
 */
@KernelTest
class OpenConnectionsTest extends PacketNamespaceTest {

    private static final int TARGET_INDEX = Setup.index(TARGET, Family.V4);
    private static final Place COUNTER_KEY = new Place(Setup.PROXY, TARGET_INDEX);

    @Test
    void a_connection_is_open_until_both_ends_have_closed_it() {
        run(Family.V4, script -> {
            script.handshake();
            assertOpen(script, 1);
            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
            assertOpen(script, 1);
            script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
            assertOpen(script, 0);
        });
    }

    @Test
    void traffic_after_a_client_rst_reopens_the_connection() {
        run(Family.V4, script -> {
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, RST));
            assertOpen(script, 0);
            script.advanceTime(2);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
            assertOpen(script, 1);
            script.sendReply(script.tcp(TARGET, CLIENT, RST));
            assertOpen(script, 0);
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void a_client_that_reconnects_from_the_same_port_after_its_rst_counts_toward_the_limit_until_its_next_rst(
            int pauseSeconds) {
        run(Family.V4, script -> {
            PoolRows.setPool(script, Pooling.NONE.withLimits(Map.of(TARGET, 1)), TARGET);
            for (int connection = 0; connection < 3; connection++) {
                send(script, Side.CLIENTS, script.syn(CLIENT, VIP));
                send(script, Side.SERVERS, script.synAck(TARGET, CLIENT));
                send(script, Side.CLIENTS, script.tcp(CLIENT, VIP, ACK));
                assertOpen(script, 1);
                send(script, Side.CLIENTS, script.tcp(CLIENT, VIP, RST));
                assertOpen(script, 0);
                script.advanceTime(pauseSeconds);
            }
        });
    }

    @Test
    void an_idle_tcp_connection_counts_as_open_while_it_is_in_the_flow_table() {
        run(Family.V4, script -> {
            script.handshake();
            awaitIdle(script, TCP, Setup.ESTABLISHED_SECONDS);
            assertOpen(script, 1);
            script.advanceTime(Setup.TCP_RETENTION_SECONDS);
            Await.until("the flow is removed", () -> script.path().tables().flowCount() == 0);
            assertOpen(script, 0);
        });
    }

    @Test
    void a_udp_flow_is_open_until_its_timeout() {
        run(Family.V4, script -> {
            script.establishUdp();
            assertOpen(script, 1);
            awaitIdle(script, UDP, Setup.UDP_SECONDS);
            Counters counters = new Counters(script.path().objects()::map);
            Await.until("the flow is closed", () -> counters.open(Setup.PROXY, TARGET_INDEX) == 0);
            assertOpen(script, 0);
        });
    }

    @Test
    void with_direct_return_a_connection_is_open_until_the_client_closes_it() {
        run(Family.V4, script -> {
            script.setModes(Modes.of(Flag.DSR));
            send(script, Side.CLIENTS, script.syn(CLIENT, VIP));
            send(script, Side.CLIENTS, script.tcp(CLIENT, VIP, ACK));
            assertOpen(script, 1);
            send(script, Side.CLIENTS, script.tcp(CLIENT, VIP, FIN | ACK));
            assertOpen(script, 0);
        });
    }

    /**
     * Uses three proxies, because a target's counter struct has room for only two proxies. The third is counted in an
     * overflow hash map.
     */
    @ParameterizedTest
    @EnumSource(names = {"XDP", "INGRESS"})
    void each_proxy_has_its_own_traffic_counters(Hook hook) {
        List<Role> clients = List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT);
        List<Role> vips = List.of(VIP, OTHER_VIP, NON_VIP);
        run(Family.V4, hook, Row.DEFAULT_CAPACITY, script -> {
            for (int i = 0; i < vips.size(); i++) {
                Role client = clients.get(i);
                Role vip = vips.get(i);
                int proxy = Setup.PROXY + i;
                script.configure(setup -> setup.with(Setup.vipListener(vip, Family.V4, proxy, Setup.GROUP)));
                send(script, Side.CLIENTS, script.syn(client, vip));
                send(script, Side.SERVERS, script.synAck(TARGET, client));
                for (int ack = 0; ack < 2 + i; ack++) {
                    send(script, Side.CLIENTS, script.tcp(client, vip, ACK));
                }
            }
            send(script, Side.CLIENTS, script.tcp(OTHER_CLIENT, OTHER_VIP, RST));

            Map<Place, Traffic> traffic = counts(script).trafficByProxy(Set.of(TARGET_INDEX));
            List<Traffic> rows = List.of(
                    traffic.get(COUNTER_KEY),
                    traffic.get(new Place(Setup.PROXY + 1, TARGET_INDEX)),
                    traffic.get(new Place(Setup.PROXY + 2, TARGET_INDEX)));
            assertThat(rows).extracting(Traffic::active).containsExactly(1L, 0L, 1L);
            assertThat(rows).extracting(row -> row.forward().packets()).containsExactly(3L, 5L, 5L);
            assertThat(rows).extracting(row -> row.reverse().packets()).containsExactly(1L, 1L, 1L);
            assertThat(rows.stream().reduce(Traffic::plus))
                    .contains(counts(script).targets(Set.of(TARGET_INDEX)).get(TARGET_INDEX));
        });
    }

    /**
     * Uses three proxies, because a target's counter struct has room for only two proxies. The third is counted in an
     * overflow hash map.
     */
    @ParameterizedTest
    @EnumSource(names = {"XDP", "INGRESS"})
    void handshakes_and_errors_are_counted_per_proxy(Hook hook) {
        List<Role> clients = List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT);
        List<Role> vips = List.of(VIP, OTHER_VIP, NON_VIP);
        run(Family.V4, hook, Row.DEFAULT_CAPACITY, script -> {
            for (int i = 0; i < vips.size(); i++) {
                Role vip = vips.get(i);
                int proxy = Setup.PROXY + i;
                script.configure(setup -> setup.with(Setup.vipListener(vip, Family.V4, proxy, Setup.GROUP)));
                send(script, Side.CLIENTS, script.syn(clients.get(i), vip));
            }
            send(script, Side.SERVERS, script.tcp(TARGET, CLIENT, RST | ACK));
            for (int i = 1; i < vips.size(); i++) {
                send(script, Side.SERVERS, script.synAck(TARGET, clients.get(i)));
                send(script, Side.CLIENTS, script.tcp(clients.get(i), vips.get(i), ACK));
            }
            send(script, Side.SERVERS, script.tcp(TARGET, FAR_CLIENT, RST | ACK));

            Reading reading = counts(script).tallies(Set.of(TARGET_INDEX)).get(TARGET_INDEX);
            assertThat(reading.of(Setup.PROXY)).isEqualTo(new Tally(0, 1, 0, 1, 0, 0));
            assertThat(reading.of(Setup.PROXY + 1)).isEqualTo(new Tally(0, 1, 1, 0, 0, 0));
            assertThat(reading.of(Setup.PROXY + 2)).isEqualTo(new Tally(0, 1, 1, 0, 0, 1));
            assertThat(reading.total()).isEqualTo(new Tally(1, 3, 2, 1, 0, 1));

            send(script, Side.CLIENTS, script.syn(Role.SILENT_CLIENT, VIP));
            assertThat(counts(script)
                            .tallies(Set.of(TARGET_INDEX))
                            .get(TARGET_INDEX)
                            .halfOpen())
                    .isEqualTo(reading.halfOpen() + 1);
        });
    }

    private static void assertOpen(PacketScript script, int expected) {
        DataPathCounts counts = counts(script);
        assertThat(counts.targets(Set.of(TARGET_INDEX)).get(TARGET_INDEX).active())
                .as("target counter")
                .isEqualTo(expected);
        assertThat(counts.connections().get(COUNTER_KEY).active())
                .as("proxy counter")
                .isEqualTo(expected);
        assertThat(counts.trafficByProxy(Set.of(TARGET_INDEX)).get(COUNTER_KEY).active())
                .as("status count")
                .isEqualTo(expected);
        assertThat(new Counters(script.path().objects()::map).open(Setup.PROXY, TARGET_INDEX))
                .as("drain count")
                .isEqualTo(expected);
        try (SettingsTable settings = new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
            int[] listed = {0};
            new FlowTable(script.path().objects()::map, settings, Optional.empty()).walk(tracked -> {
                listed[0] += !tracked.isHidden() && tracked.flow().state() == Flow.State.ESTABLISHED ? 1 : 0;
                return true;
            });
            assertThat(listed[0]).as("listed as established").isEqualTo(expected);
        }
    }

    private static Counters counts(PacketScript script) {
        return new Counters(script.path().objects()::map);
    }

    private static void awaitIdle(PacketScript script, int protocol, int timeoutSeconds) {
        script.advanceTime(timeoutSeconds + 1);
        script.path().objects().startExpiry();
        Await.until("the flow is idle", () -> script.path().activeFlows(Setup.PROXY, TARGET_INDEX) == 0);
        assertThat(script.flow(CLIENT, VIP, protocol).orElseThrow().state()).isEqualTo(State.SILENT);
    }

    private static void send(PacketScript script, Side side, Packet packet) {
        script.path().process(script.hook(), side, packet.frame(), 0);
    }
}
