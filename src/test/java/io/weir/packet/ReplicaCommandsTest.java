package io.weir.packet;

import static io.weir.packet.PeerFlows.OTHER_PEER;
import static io.weir.packet.PeerFlows.PEER;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.FlowCopies;
import io.weir.flow.FlowRecord;
import io.weir.flow.Replicas;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests the commands that store and remove flows replicated from peers. {@link ReplicaTakeoverCases} tests taking such
 * flows over, and {@link PromotionRows} tests how the data path handles their packets.
 */
@KernelTest
class ReplicaCommandsTest extends ReplicaTakeoverCases {

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_replicated_flow_can_be_removed_only_by_its_owner(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            FlowRecord first = flow(script, CLIENT, VIP, TARGET);
            FlowRecord second = flow(script, OTHER_CLIENT, VIP, OTHER_TARGET);
            assertThat(replicas.put(PEER, List.of(first, second)).stored()).isEqualTo(2);
            assertThat(replicas.count(PEER)).isEqualTo(2);
            assertThat(replicas.count(OTHER_PEER)).isZero();
            assertThat(replicas.capacity()).isEqualTo(Row.DEFAULT_CAPACITY);
            script.advanceTime(3);
            List<FlowRecord> found = replicasOf(replicas, PEER);
            assertThat(found)
                    .usingRecursiveFieldByFieldElementComparatorIgnoringFields("ageMillis", "idleMillis")
                    .containsExactlyInAnyOrder(first, second);
            assertThat(found)
                    .extracting(flow -> flow.age().toSeconds())
                    .containsOnly(PeerFlows.AGE.plusSeconds(3).toSeconds());
            replicas.remove(OTHER_PEER, List.of(first));
            replicas.remove(PEER, List.of(second, flow(script, CLIENT, OTHER_VIP, TARGET)));
            assertThat(replicas.size()).isEqualTo(1);
            assertThat(replicas.removeIf(PEER, flow -> flow.client().equals(first.client())))
                    .isEqualTo(1);
            assertNoReplicas(script);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_replica_gets_its_owner_and_target_from_the_most_recent_peer_update(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            replicas.put(PEER, List.of(flow(script, CLIENT, VIP, TARGET)));
            replicas.put(OTHER_PEER, List.of(flow(script, CLIENT, VIP, TARGET)));
            assertThat(replicas.count(PEER)).isZero();
            replicas.remove(PEER, List.of(flow(script, CLIENT, VIP, TARGET)));
            assertThat(replicas.count(OTHER_PEER)).isEqualTo(1);
            replicas.put(PEER, List.of(flow(script, CLIENT, VIP, OTHER_TARGET)));
            assertThat(replicas.count(PEER)).isEqualTo(1);
            assertThat(replicas.size()).isEqualTo(1);
            Packet data = script.tcp(CLIENT, VIP, ACK);
            script.fromClient(data).promoting(OTHER_TARGET).sent(script.forwarded(data, OTHER_TARGET));
            assertThat(replicas.size()).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_handover_between_peers_changes_only_the_owner_of_a_replicated_flow(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            FlowRecord flow = flow(script, CLIENT, VIP, TARGET);
            replicas.put(PEER, List.of(flow));
            script.advanceTime(3);
            replicas.handOver(OTHER_PEER, PEER, List.of(flow));
            replicas.handOver(PEER, OTHER_PEER, List.of(flow(script, CLIENT, VIP, OTHER_TARGET)));
            replicas.handOver(PEER, OTHER_PEER, List.of(flow(script, CLIENT, OTHER_VIP, TARGET)));
            assertThat(replicas.count(PEER)).isEqualTo(1);
            replicas.handOver(PEER, OTHER_PEER, List.of(flow));
            assertThat(replicas.count(PEER)).isZero();
            assertThat(replicas.count(OTHER_PEER)).isEqualTo(1);
            assertThat(replicasOf(replicas, OTHER_PEER))
                    .usingRecursiveFieldByFieldElementComparatorIgnoringFields("ageMillis", "idleMillis")
                    .containsExactly(flow);
            assertThat(replicasOf(replicas, OTHER_PEER).getFirst().age().toSeconds())
                    .isEqualTo(PeerFlows.AGE.plusSeconds(3).toSeconds());
            Packet data = script.tcp(CLIENT, VIP, ACK);
            script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
            // This node owns the flow now, so handOver() must do nothing.
            replicas.handOver(OTHER_PEER, PEER, List.of(flow));
            assertThat(replicas.size()).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void replicas_with_different_tcp_sequence_offsets_are_treated_as_different_connections(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            FlowRecord plain = flow(script, CLIENT, VIP, TARGET);
            FlowRecord first = FlowCopies.withSplice(plain, Optional.of(new Flow.Splice(0, 8)));
            FlowRecord second = FlowCopies.withSplice(
                    PeerFlows.withAge(plain, Duration.ofSeconds(50)), Optional.of(new Flow.Splice(-2, 8)));
            FlowRecord third = FlowCopies.withSplice(
                    PeerFlows.withAge(plain, Duration.ofSeconds(9)), Optional.of(new Flow.Splice(3, 8)));
            replicas.put(PEER, List.of(first, second));
            assertThat(replicas.put(OTHER_PEER, List.of(plain, first)).stored()).isZero();
            replicas.handOver(PEER, OTHER_PEER, List.of(plain, first));
            assertThat(replicasOf(replicas, PEER))
                    .extracting(FlowRecord::splice)
                    .containsExactly(second.splice());

            replicas.handOver(PEER, OTHER_PEER, List.of(second));
            assertThat(replicas.claim(OTHER_PEER, _ -> true)).isEqualTo(1);
            assertThat(replicas.put(PEER, List.of(first, second, third)).kept()).containsExactly(first, second);
            assertThat(replicasOf(replicas, PEER))
                    .extracting(FlowRecord::splice)
                    .containsExactly(third.splice());
            assertThat(activeFlows(script, TARGET)).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_newer_flow_wins_if_two_peers_report_the_same_client_port(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            FlowRecord older = flow(script, CLIENT, VIP, OTHER_TARGET);
            FlowRecord newer = PeerFlows.withAge(flow(script, CLIENT, VIP, TARGET), Duration.ofSeconds(2));
            replicas.put(PEER, List.of(newer));
            script.advanceTime(5);
            assertThat(replicas.put(OTHER_PEER, List.of(older)))
                    .isEqualTo(new Replicas.Result(0, List.of(), List.of(), List.of()));
            assertThat(replicas.count(PEER)).isEqualTo(1);
            assertThat(replicas.put(OTHER_PEER, List.of(newer)).stored()).isEqualTo(1);
            assertThat(replicas.put(OTHER_PEER, List.of(older)).stored()).isEqualTo(1);
            assertThat(replicasOf(replicas, OTHER_PEER))
                    .extracting(FlowRecord::target)
                    .containsExactly(older.target());
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void one_client_port_can_have_flows_to_many_vips(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            List<FlowRecord> flows = List.of(
                    flow(script, CLIENT, VIP, TARGET),
                    flow(script, CLIENT, OTHER_VIP, OTHER_TARGET),
                    flow(script, CLIENT, NON_VIP, THIRD_TARGET),
                    flow(script, CLIENT, Role.ROUTER, TARGET),
                    flow(script, CLIENT, Role.SERVER_ROUTER, TARGET));
            assertThat(replicas.put(PEER, flows).stored()).isEqualTo(5);
            replicas.remove(PEER, flows.subList(0, 1));
            assertThat(replicasOf(replicas, PEER)).hasSize(4);
            assertThat(replicas.put(PEER, flows).stored()).isEqualTo(5);
            assertThat(replicas.count(PEER)).isEqualTo(5);
            replicas.remove(PEER, flows);
            assertNoReplicas(script);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_replica_with_an_unknown_target_or_proxy_is_stored_and_flagged_as_unknown(Family family) {
        runWithReplicas(family, Row.DEFAULT_CAPACITY, (script, replicas) -> {
            FlowRecord unknownTarget = PeerFlows.flow(family, CLIENT, 1, VIP, Role.ROUTER.address(family), 8000, TCP);
            FlowRecord known = flow(script, OTHER_CLIENT, VIP, TARGET);
            FlowRecord unknownProxy = new FlowRecord(
                    known.protocol(),
                    known.client(),
                    known.vip(),
                    known.target(),
                    "of another configuration",
                    known.age(),
                    known.idle());
            Replicas.Result result = replicas.put(PEER, List.of(unknownTarget, unknownProxy));
            assertThat(result.stored()).isEqualTo(2);
            assertThat(result.unknown()).containsExactly(unknownTarget, unknownProxy);
            assertThat(replicas.claim(PEER, flow -> flow.client().equals(unknownTarget.client())))
                    .isZero();
            assertThat(replicas.count(PEER)).isEqualTo(2);
        });
    }
}
