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

import io.weir.dataplane.maps.Counters;
import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how flows pass between this node and a peer. These tests run as part of {@link ReplicaCommandsTest}. */
abstract class ReplicaTakeoverCases extends ReplicasFixture {

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_stays_with_the_node_that_saw_the_latest_packet(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            script.handshake();
            FlowRecord flow = flow(script, CLIENT, VIP, TARGET);
            script.advanceTime(1);
            assertThat(replicas.put(PEER, List.of(flow)).kept()).containsExactly(flow);
            script.advanceTime(5);
            FlowRecord longerIdle = PeerFlows.withIdle(flow, Duration.ofSeconds(9));
            assertThat(replicas.put(PEER, List.of(longerIdle)).kept()).containsExactly(longerIdle);
            assertThat(replicas.size()).isZero();
            assertThat(activeFlows(script, TARGET)).isEqualTo(1);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_newer_of_two_conflicting_flows_wins(Family family) {
        // The local flow and the peer's flow have the same client address and port, but different targets.
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            script.handshake();
            script.advanceTime(5);
            FlowRecord older = flow(script, CLIENT, VIP, OTHER_TARGET);
            assertThat(replicas.put(PEER, List.of(older)).kept()).containsExactly(older);
            assertThat(activeFlows(script, TARGET)).isEqualTo(1);
            FlowRecord newer = PeerFlows.withAge(older, Duration.ofSeconds(2));
            assertThat(replicas.put(PEER, List.of(newer)).kept()).isEmpty();
            assertThat(replicas.count(PEER)).isEqualTo(1);
            assertThat(activeFlows(script, TARGET)).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void no_close_event_is_reported_when_a_peer_takes_over_an_idle_flow(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            script.handshake();
            script.configure(Setup::withEvents);
            script.advanceTime(5);
            assertThat(replicas.put(PEER, List.of(flow(script, CLIENT, VIP, TARGET)))
                            .stored())
                    .isEqualTo(1);
            assertThat(activeFlows(script, TARGET)).isZero();
            assertThat(script.path().activeFlows(Setup.PROXY, Setup.index(TARGET, family)))
                    .isZero();
            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.REPLACED);
            assertThat(script.flow(TARGET, CLIENT, TCP)).isEmpty();
            assertThat(events(script)).isEmpty();
            Packet data = script.tcp(CLIENT, VIP, ACK);
            script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
            assertThat(events(script)).containsExactly("opened, promoted at 100 s");
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_handover_is_counted_only_when_a_local_flow_moves_to_a_peer(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            Counters counters = new Counters(script.path().objects()::map);
            long before = counters.handovers();
            List<FlowRecord> flows = List.of(flow(script, CLIENT, VIP, TARGET));
            script.handshake();
            replicas.put(PEER, List.of(flow(script, OTHER_CLIENT, VIP, TARGET)));
            assertThat(counters.handovers()).as("a replica of another flow").isEqualTo(before);
            assertThat(replicas.put(PEER, flows).kept()).hasSize(1);
            assertThat(counters.handovers()).as("the flow is still active here").isEqualTo(before);

            script.advanceTime(5);
            replicas.put(PEER, flows);
            assertThat(activeFlows(script, TARGET)).isZero();
            assertThat(counters.handovers()).as("the flow has moved").isEqualTo(before + 1);

            replicas.put(PEER, flows);
            assertThat(counters.handovers()).as("a repeated report").isEqualTo(before + 1);
        });
    }

    /** To hand a flow over, a node first stores a replica and then deletes its own record. That needs a free slot. */
    @ParameterizedTest
    @EnumSource(Family.class)
    void a_node_cannot_hand_a_flow_over_while_its_flow_table_is_full(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            script.configure(setup -> setup.withBuckets(1));
            script.handshake();
            script.advanceTime(5);
            int slots = 16 * (family == Family.V4 ? 30 : 15);
            assertThat(replicas.put(PEER, manyFlows(script, slots)).stored()).isEqualTo(slots - 1);
            FlowRecord flow = flow(script, CLIENT, VIP, TARGET);
            assertThat(replicas.put(PEER, List.of(flow)).refused()).containsExactly(flow);
            assertThat(activeFlows(script, TARGET)).isEqualTo(1);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_idle_timer_restarts_for_flows_taken_over_from_a_dead_peer(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            script.configure(Setup::withEvents);
            replicas.put(
                    PEER,
                    List.of(
                            flow(script, CLIENT, VIP, TARGET),
                            flow(script, OTHER_CLIENT, VIP, TARGET),
                            PeerFlows.flow(family, CLIENT, VIP, TARGET, UDP)));
            script.advanceTime(Setup.ESTABLISHED_SECONDS * 2);
            assertThat(replicas.claim(PEER, flow -> flow.client().address().equals(CLIENT.address(family))))
                    .isEqualTo(2);
            assertThat(replicas.count(PEER)).isEqualTo(1);
            assertThat(activeFlows(script, TARGET)).isEqualTo(2);
            assertThat(events(script)).containsExactly("opened, promoted at 700 s", "opened, promoted at 700 s");
            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow())
                    .returns(0, Tables.Flow::idleSeconds)
                    .returns(700, Tables.Flow::ageSeconds)
                    .returns(State.ESTABLISHED, Tables.Flow::state);
            assertThat(script.path().tables().flowCount()).isEqualTo(2);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
            script.sendReply(script.udp(TARGET, CLIENT));
            assertThat(replicas.removeAll(PEER)).isEqualTo(1);
            assertNoReplicas(script);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_takeover_neither_exceeds_the_flow_limit_nor_duplicates_a_flow(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            replicas.put(PEER, List.of(flow(script, OTHER_CLIENT, VIP, TARGET)));
            script.configure(setup -> setup.withMaxFlows(0));
            assertThat(replicas.claim(PEER, flow -> true)).isZero();
            assertThat(replicas.count(PEER)).isEqualTo(1);
            script.configure(setup -> setup.withMaxFlows(Integer.MAX_VALUE));
            replicas.removeAll(PEER);
            script.handshake();
            script.advanceTime(2);
            script.sendReply(script.tcp(TARGET, CLIENT, Transport.RST));
            replicas.put(PEER, List.of(flow(script, CLIENT, VIP, TARGET)));
            assertThat(replicas.claim(PEER, flow -> true)).isZero();
            assertNoReplicas(script);
            assertThat(activeFlows(script, TARGET)).isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void taking_over_a_flow_makes_room_for_another_replica(Family family) {
        runWithReplicas(family, 200, (script, replicas) -> {
            List<FlowRecord> flows = manyFlows(script, 200);
            FlowRecord extra = flow(script, OTHER_CLIENT, VIP, TARGET);
            assertThat(replicas.put(PEER, flows).stored()).isEqualTo(200);
            assertThat(replicas.put(PEER, List.of(extra)).refused()).containsExactly(extra);
            assertThat(replicas.claim(PEER, flow -> flow.client().port() < 10)).isEqualTo(9);
            Packet data = script.tcp(CLIENT, VIP, ACK).withSource(CLIENT.address(family), 10);
            script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
            assertThat(replicas.size()).isEqualTo(190);
            assertThat(replicas.put(PEER, List.of(extra)).stored()).isEqualTo(1);
            assertThat(replicas.put(OTHER_PEER, flows).kept()).hasSize(10);
            assertThat(replicas.count(OTHER_PEER)).isEqualTo(190);
            assertThat(replicas.count(PEER)).isEqualTo(1);
            assertThat(replicas.removeAll(OTHER_PEER)).isEqualTo(190);
            assertThat(replicas.removeAll(PEER)).isEqualTo(1);
            assertNoReplicas(script);
        });
    }
}
