// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PeerFlows.OTHER_PEER;
import static io.weir.packet.PeerFlows.PEER;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how flows pass between this node and a peer. These tests run as part of {@link ShadowsTest}. */
abstract class ShadowTakeoverCases extends ShadowsFixture {

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_stays_local_if_this_node_saw_its_traffic_more_recently_than_the_peer(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            story.handshake();
            FlowRecord flow = flow(story, CLIENT, VIP, TARGET);
            story.later(1);
            assertThat(shadows.put(PEER, List.of(flow)).kept()).containsExactly(flow);
            story.later(5);
            FlowRecord idler = PeerFlows.idle(flow, Duration.ofSeconds(9));
            assertThat(shadows.put(PEER, List.of(idler)).kept()).containsExactly(idler);
            assertThat(shadows.size()).isZero();
            assertThat(active(story, TARGET)).isEqualTo(1);
            story.asks(story.tcp(CLIENT, VIP, ACK));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_from_a_peer_replaces_a_local_flow_only_if_it_is_newer(Family family) {
        // The local flow and the peer's flow have the same client address and port, but different targets.
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            story.handshake();
            story.later(5);
            FlowRecord earlier = flow(story, CLIENT, VIP, OTHER_TARGET);
            assertThat(shadows.put(PEER, List.of(earlier)).kept()).containsExactly(earlier);
            assertThat(active(story, TARGET)).isEqualTo(1);
            FlowRecord later = PeerFlows.aged(earlier, Duration.ofSeconds(2));
            assertThat(shadows.put(PEER, List.of(later)).kept()).isEmpty();
            assertThat(shadows.count(PEER)).isEqualTo(1);
            assertThat(active(story, TARGET)).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void no_close_event_is_reported_when_a_peer_takes_over_an_idle_flow(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            story.handshake();
            story.node(Setup::withEvents);
            story.later(5);
            assertThat(shadows.put(PEER, List.of(flow(story, CLIENT, VIP, TARGET)))
                            .stored())
                    .isEqualTo(1);
            assertThat(active(story, TARGET)).isZero();
            assertThat(story.path().active(Setup.PROXY, Setup.index(TARGET, family)))
                    .isZero();
            assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.REPLACED);
            assertThat(story.flow(TARGET, CLIENT, TCP)).isEmpty();
            assertThat(events(story)).isEmpty();
            Packet data = story.tcp(CLIENT, VIP, ACK);
            story.client(data).promoting(TARGET).sent(story.forwarded(data));
            assertThat(events(story)).containsExactly("opened, promoted at 100 s");
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_local_flow_is_kept_if_there_is_no_room_to_store_the_peers_copy(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            story.node(setup -> setup.withBuckets(1));
            story.handshake();
            story.later(5);
            int places = 16 * (family == Family.V4 ? 30 : 15);
            assertThat(shadows.put(PEER, many(story, places)).stored()).isEqualTo(places - 1);
            FlowRecord flow = flow(story, CLIENT, VIP, TARGET);
            assertThat(shadows.put(PEER, List.of(flow)).refused()).containsExactly(flow);
            assertThat(active(story, TARGET)).isEqualTo(1);
            story.asks(story.tcp(CLIENT, VIP, ACK));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_idle_timer_restarts_for_flows_taken_over_from_a_dead_peer(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            story.node(Setup::withEvents);
            shadows.put(
                    PEER,
                    List.of(
                            flow(story, CLIENT, VIP, TARGET),
                            flow(story, OTHER_CLIENT, VIP, TARGET),
                            PeerFlows.flow(family, CLIENT, VIP, TARGET, UDP)));
            story.later(Setup.ESTABLISHED_SECONDS * 2);
            assertThat(shadows.claim(PEER, flow -> flow.client().address().equals(CLIENT.address(family))))
                    .isEqualTo(2);
            assertThat(shadows.count(PEER)).isEqualTo(1);
            assertThat(active(story, TARGET)).isEqualTo(2);
            assertThat(events(story)).containsExactly("opened, promoted at 700 s", "opened, promoted at 700 s");
            assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow())
                    .returns(0, Tables.Flow::idle)
                    .returns(700, Tables.Flow::age)
                    .returns(State.ESTABLISHED, Tables.Flow::state);
            assertThat(story.path().tables().flowCount()).isEqualTo(2);
            story.asks(story.tcp(CLIENT, VIP, ACK));
            story.answers(story.udp(TARGET, CLIENT));
            assertThat(shadows.forget(PEER)).isEqualTo(1);
            assertNothingLeft(story);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_takeover_skips_a_flow_if_the_table_is_full_or_already_has_that_flow(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            shadows.put(PEER, List.of(flow(story, OTHER_CLIENT, VIP, TARGET)));
            story.node(setup -> setup.withFull(0));
            assertThat(shadows.claim(PEER, flow -> true)).isZero();
            assertThat(shadows.count(PEER)).isEqualTo(1);
            story.node(setup -> setup.withFull(Integer.MAX_VALUE));
            shadows.forget(PEER);
            story.handshake();
            story.later(2);
            story.answers(story.tcp(TARGET, CLIENT, Transport.RST));
            shadows.put(PEER, List.of(flow(story, CLIENT, VIP, TARGET)));
            assertThat(shadows.claim(PEER, flow -> true)).isZero();
            assertNothingLeft(story);
            assertThat(active(story, TARGET)).isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_taken_over_from_a_peer_no_longer_counts_towards_the_replica_limit(Family family) {
        runWithShadows(family, 200, (story, shadows) -> {
            List<FlowRecord> many = many(story, 200);
            FlowRecord last = flow(story, OTHER_CLIENT, VIP, TARGET);
            assertThat(shadows.put(PEER, many).stored()).isEqualTo(200);
            assertThat(shadows.put(PEER, List.of(last)).refused()).containsExactly(last);
            assertThat(shadows.claim(PEER, flow -> flow.client().port() < 10)).isEqualTo(9);
            Packet data = story.tcp(CLIENT, VIP, ACK).outOf(CLIENT.address(family), 10);
            story.client(data).promoting(TARGET).sent(story.forwarded(data));
            assertThat(shadows.size()).isEqualTo(190);
            assertThat(shadows.put(PEER, List.of(last)).stored()).isEqualTo(1);
            assertThat(shadows.put(OTHER_PEER, many).kept()).hasSize(10);
            assertThat(shadows.count(OTHER_PEER)).isEqualTo(190);
            assertThat(shadows.count(PEER)).isEqualTo(1);
            assertThat(shadows.forget(OTHER_PEER)).isEqualTo(190);
            assertThat(shadows.forget(PEER)).isEqualTo(1);
            assertNothingLeft(story);
        });
    }
}
