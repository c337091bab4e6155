// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.ANYWHERE;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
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

/**
 * Tests that counters and connection listings agree on when a connection is open. Also tests that each proxy is counted
 * separately.
 */
@KernelTest
class OpenConnectionsTest extends SurroundedTest {

    private static final int INDEX = Setup.index(TARGET, Family.V4);
    private static final Place PLACE = new Place(Setup.PROXY, INDEX);

    @Test
    void a_connection_is_open_until_both_ends_have_closed_it() {
        run(Family.V4, story -> {
            story.handshake();
            assertOpen(story, 1);
            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
            assertOpen(story, 1);
            story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
            assertOpen(story, 0);
        });
    }

    @Test
    void a_connection_counts_as_open_again_if_traffic_continues_after_a_client_rst() {
        run(Family.V4, story -> {
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, RST));
            assertOpen(story, 0);
            story.later(2);
            story.asks(story.tcp(CLIENT, VIP, ACK));
            assertOpen(story, 1);
            story.answers(story.tcp(TARGET, CLIENT, RST));
            assertOpen(story, 0);
        });
    }

    @Test
    void an_idle_tcp_connection_counts_as_open_while_it_is_in_the_flow_table() {
        run(Family.V4, story -> {
            story.handshake();
            awaitSilent(story, TCP, Setup.ESTABLISHED_SECONDS);
            assertOpen(story, 1);
            story.later(Setup.TCP_MEMORY_SECONDS);
            Await.until("the flow is removed", () -> story.path().tables().flowCount() == 0);
            assertOpen(story, 0);
        });
    }

    @Test
    void a_udp_flow_is_open_until_its_timeout() {
        run(Family.V4, story -> {
            story.exchange();
            assertOpen(story, 1);
            awaitSilent(story, UDP, Setup.UDP_SECONDS);
            assertOpen(story, 0);
        });
    }

    @Test
    void with_direct_return_a_connection_is_open_until_the_client_closes_it() {
        run(Family.V4, story -> {
            story.forwardBy(Modes.of(Flag.DSR));
            pass(story, Side.CLIENTS, story.syn(CLIENT, VIP));
            pass(story, Side.CLIENTS, story.tcp(CLIENT, VIP, ACK));
            assertOpen(story, 1);
            pass(story, Side.CLIENTS, story.tcp(CLIENT, VIP, FIN | ACK));
            assertOpen(story, 0);
        });
    }

    /**
     * Uses three proxies, because a target's counter struct has room for only two. The third proxy is counted in an
     * overflow hash map.
     */
    @ParameterizedTest
    @EnumSource(names = {"XDP", "INGRESS"})
    void proxies_that_share_a_target_count_connections_and_traffic_separately(Hook hook) {
        List<Role> clients = List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT);
        List<Role> vips = List.of(VIP, OTHER_VIP, ANYWHERE);
        run(Family.V4, hook, Row.ROOMY, story -> {
            for (int i = 0; i < vips.size(); i++) {
                Role client = clients.get(i);
                Role vip = vips.get(i);
                int proxy = Setup.PROXY + i;
                story.node(setup -> setup.with(Setup.vip(vip, Family.V4, proxy, Setup.GROUP)));
                pass(story, Side.CLIENTS, story.syn(client, vip));
                pass(story, Side.SERVERS, story.synAck(TARGET, client));
                for (int ack = 0; ack < 2 + i; ack++) {
                    pass(story, Side.CLIENTS, story.tcp(client, vip, ACK));
                }
            }
            pass(story, Side.CLIENTS, story.tcp(OTHER_CLIENT, OTHER_VIP, RST));

            Map<Place, Traffic> traffic = counts(story).trafficByProxy(Set.of(INDEX));
            List<Traffic> rows = List.of(
                    traffic.get(PLACE),
                    traffic.get(new Place(Setup.PROXY + 1, INDEX)),
                    traffic.get(new Place(Setup.PROXY + 2, INDEX)));
            assertThat(rows).extracting(Traffic::active).containsExactly(1L, 0L, 1L);
            assertThat(rows).extracting(row -> row.forward().packets()).containsExactly(3L, 5L, 5L);
            assertThat(rows).extracting(row -> row.reverse().packets()).containsExactly(1L, 1L, 1L);
            assertThat(rows.stream().reduce(Traffic::plus))
                    .contains(counts(story).targets(Set.of(INDEX)).get(INDEX));
        });
    }

    /**
     * Uses three proxies, because a target's counter struct has room for only two. The third proxy is counted in an
     * overflow hash map.
     */
    @ParameterizedTest
    @EnumSource(names = {"XDP", "INGRESS"})
    void proxies_that_share_a_target_count_handshakes_and_errors_separately(Hook hook) {
        List<Role> clients = List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT);
        List<Role> vips = List.of(VIP, OTHER_VIP, ANYWHERE);
        run(Family.V4, hook, Row.ROOMY, story -> {
            for (int i = 0; i < vips.size(); i++) {
                Role vip = vips.get(i);
                int proxy = Setup.PROXY + i;
                story.node(setup -> setup.with(Setup.vip(vip, Family.V4, proxy, Setup.GROUP)));
                pass(story, Side.CLIENTS, story.syn(clients.get(i), vip));
            }
            pass(story, Side.SERVERS, story.tcp(TARGET, CLIENT, RST | ACK));
            for (int i = 1; i < vips.size(); i++) {
                pass(story, Side.SERVERS, story.synAck(TARGET, clients.get(i)));
                pass(story, Side.CLIENTS, story.tcp(clients.get(i), vips.get(i), ACK));
            }
            pass(story, Side.SERVERS, story.tcp(TARGET, FAR_CLIENT, RST | ACK));

            Reading reading = counts(story).tallies(Set.of(INDEX)).get(INDEX);
            assertThat(reading.of(Setup.PROXY)).isEqualTo(new Tally(0, 1, 0, 1, 0, 0));
            assertThat(reading.of(Setup.PROXY + 1)).isEqualTo(new Tally(0, 1, 1, 0, 0, 0));
            assertThat(reading.of(Setup.PROXY + 2)).isEqualTo(new Tally(0, 1, 1, 0, 0, 1));
            assertThat(reading.total()).isEqualTo(new Tally(1, 3, 2, 1, 0, 1));
        });
    }

    private static void assertOpen(Story story, int open) {
        DataPathCounts counts = counts(story);
        assertThat(counts.targets(Set.of(INDEX)).get(INDEX).active())
                .as("target counter")
                .isEqualTo(open);
        assertThat(counts.connections().get(PLACE).active()).as("proxy counter").isEqualTo(open);
        assertThat(counts.trafficByProxy(Set.of(INDEX)).get(PLACE).active())
                .as("status count")
                .isEqualTo(open);
        assertThat(new Counters(story.path().objects()::map).open(Setup.PROXY, INDEX))
                .as("drain count")
                .isEqualTo(open);
        try (SettingsTable settings = new SettingsTable(story.path().objects().map(MapShape.SETTINGS))) {
            int[] listed = {0};
            new FlowTable(story.path().objects()::map, settings, Optional.empty()).walk(tracked -> {
                listed[0] += !tracked.silent() && tracked.flow().state() == Flow.State.ESTABLISHED ? 1 : 0;
                return true;
            });
            assertThat(listed[0]).as("listed as established").isEqualTo(open);
        }
    }

    private static Counters counts(Story story) {
        return new Counters(story.path().objects()::map);
    }

    private static void awaitSilent(Story story, int protocol, int timeoutSeconds) {
        story.later(timeoutSeconds + 1);
        story.path().objects().startExpiry();
        Await.until("the flow is idle", () -> story.path().active(Setup.PROXY, INDEX) == 0);
        assertThat(story.flow(CLIENT, VIP, protocol).orElseThrow().state()).isEqualTo(State.SILENT);
    }

    private static void pass(Story story, Side side, Packet packet) {
        story.path().pass(story.hook(), side, packet.frame(), 0);
    }
}
