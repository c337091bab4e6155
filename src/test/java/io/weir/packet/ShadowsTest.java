package io.weir.packet;

import static io.weir.packet.PeerFlows.OTHER_PEER;
import static io.weir.packet.PeerFlows.PEER;
import static io.weir.packet.Role.ANYWHERE;
import static io.weir.packet.Role.CLIENT;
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
import io.weir.flow.Shadows;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests the commands that store and remove flows replicated from peers. {@link ShadowTakeoverCases} tests taking such
 * flows over, and {@link PromotionRows} tests how the data path handles their packets.
 */
@KernelTest
class ShadowsTest extends ShadowTakeoverCases {

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_replicated_flow_can_be_removed_only_by_its_owner(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            FlowRecord one = flow(story, CLIENT, VIP, TARGET);
            FlowRecord other = flow(story, OTHER_CLIENT, VIP, OTHER_TARGET);
            assertThat(shadows.put(PEER, List.of(one, other)).stored()).isEqualTo(2);
            assertThat(shadows.count(PEER)).isEqualTo(2);
            assertThat(shadows.count(OTHER_PEER)).isZero();
            assertThat(shadows.capacity()).isEqualTo(Row.ROOMY);
            story.later(3);
            List<FlowRecord> found = found(shadows, PEER);
            assertThat(found)
                    .usingRecursiveFieldByFieldElementComparatorIgnoringFields("ageMillis", "idleMillis")
                    .containsExactlyInAnyOrder(one, other);
            assertThat(found)
                    .extracting(flow -> flow.age().toSeconds())
                    .containsOnly(PeerFlows.AGE.plusSeconds(3).toSeconds());
            shadows.remove(OTHER_PEER, List.of(one));
            shadows.remove(PEER, List.of(other, flow(story, CLIENT, OTHER_VIP, TARGET)));
            assertThat(shadows.size()).isEqualTo(1);
            assertThat(shadows.removeIf(PEER, flow -> flow.client().equals(one.client())))
                    .isEqualTo(1);
            assertNothingLeft(story);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_replica_gets_its_owner_and_target_from_the_most_recent_peer_update(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            shadows.put(PEER, List.of(flow(story, CLIENT, VIP, TARGET)));
            shadows.put(OTHER_PEER, List.of(flow(story, CLIENT, VIP, TARGET)));
            assertThat(shadows.count(PEER)).isZero();
            shadows.remove(PEER, List.of(flow(story, CLIENT, VIP, TARGET)));
            assertThat(shadows.count(OTHER_PEER)).isEqualTo(1);
            shadows.put(PEER, List.of(flow(story, CLIENT, VIP, OTHER_TARGET)));
            assertThat(shadows.count(PEER)).isEqualTo(1);
            assertThat(shadows.size()).isEqualTo(1);
            Packet data = story.tcp(CLIENT, VIP, ACK);
            story.client(data).promoting(OTHER_TARGET).sent(story.forwarded(data, OTHER_TARGET));
            assertThat(shadows.size()).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_handover_between_peers_changes_only_the_owner_of_a_replicated_flow(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            FlowRecord flow = flow(story, CLIENT, VIP, TARGET);
            shadows.put(PEER, List.of(flow));
            story.later(3);
            shadows.handOver(OTHER_PEER, PEER, List.of(flow));
            shadows.handOver(PEER, OTHER_PEER, List.of(flow(story, CLIENT, VIP, OTHER_TARGET)));
            shadows.handOver(PEER, OTHER_PEER, List.of(flow(story, CLIENT, OTHER_VIP, TARGET)));
            assertThat(shadows.count(PEER)).isEqualTo(1);
            shadows.handOver(PEER, OTHER_PEER, List.of(flow));
            assertThat(shadows.count(PEER)).isZero();
            assertThat(shadows.count(OTHER_PEER)).isEqualTo(1);
            assertThat(found(shadows, OTHER_PEER))
                    .usingRecursiveFieldByFieldElementComparatorIgnoringFields("ageMillis", "idleMillis")
                    .containsExactly(flow);
            assertThat(found(shadows, OTHER_PEER).getFirst().age().toSeconds())
                    .isEqualTo(PeerFlows.AGE.plusSeconds(3).toSeconds());
            Packet data = story.tcp(CLIENT, VIP, ACK);
            story.client(data).promoting(TARGET).sent(story.forwarded(data));
            // The packet made this node the flow's owner. No replica is left, so handOver() must do nothing.
            shadows.handOver(OTHER_PEER, PEER, List.of(flow));
            assertThat(shadows.size()).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void replicas_with_different_tcp_sequence_offsets_are_treated_as_different_connections(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            FlowRecord plain = flow(story, CLIENT, VIP, TARGET);
            FlowRecord first = FlowCopies.withSplice(plain, Optional.of(new Flow.Splice(0, 8)));
            FlowRecord second = FlowCopies.withSplice(
                    PeerFlows.aged(plain, Duration.ofSeconds(50)), Optional.of(new Flow.Splice(-2, 8)));
            FlowRecord third = FlowCopies.withSplice(
                    PeerFlows.aged(plain, Duration.ofSeconds(9)), Optional.of(new Flow.Splice(3, 8)));
            shadows.put(PEER, List.of(first, second));
            assertThat(shadows.put(OTHER_PEER, List.of(plain, first)).stored()).isZero();
            shadows.handOver(PEER, OTHER_PEER, List.of(plain, first));
            assertThat(found(shadows, PEER)).extracting(FlowRecord::splice).containsExactly(second.splice());

            shadows.handOver(PEER, OTHER_PEER, List.of(second));
            assertThat(shadows.claim(OTHER_PEER, _ -> true)).isEqualTo(1);
            assertThat(shadows.put(PEER, List.of(first, second, third)).kept()).containsExactly(first, second);
            assertThat(found(shadows, PEER)).extracting(FlowRecord::splice).containsExactly(third.splice());
            assertThat(active(story, TARGET)).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_newer_connection_wins_if_two_peers_report_the_same_client_port(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            FlowRecord earlier = flow(story, CLIENT, VIP, OTHER_TARGET);
            FlowRecord later = PeerFlows.aged(flow(story, CLIENT, VIP, TARGET), Duration.ofSeconds(2));
            shadows.put(PEER, List.of(later));
            story.later(5);
            assertThat(shadows.put(OTHER_PEER, List.of(earlier)))
                    .isEqualTo(new Shadows.Result(0, List.of(), List.of(), List.of()));
            assertThat(shadows.count(PEER)).isEqualTo(1);
            assertThat(shadows.put(OTHER_PEER, List.of(later)).stored()).isEqualTo(1);
            assertThat(shadows.put(OTHER_PEER, List.of(earlier)).stored()).isEqualTo(1);
            assertThat(found(shadows, OTHER_PEER))
                    .extracting(FlowRecord::target)
                    .containsExactly(earlier.target());
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void one_client_port_can_have_flows_to_many_vips(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            List<FlowRecord> five = List.of(
                    flow(story, CLIENT, VIP, TARGET),
                    flow(story, CLIENT, OTHER_VIP, OTHER_TARGET),
                    flow(story, CLIENT, ANYWHERE, THIRD_TARGET),
                    flow(story, CLIENT, Role.ROUTER, TARGET),
                    flow(story, CLIENT, Role.SERVER_ROUTER, TARGET));
            assertThat(shadows.put(PEER, five).stored()).isEqualTo(5);
            shadows.remove(PEER, five.subList(0, 1));
            assertThat(found(shadows, PEER)).hasSize(4);
            assertThat(shadows.put(PEER, five).stored()).isEqualTo(5);
            assertThat(shadows.count(PEER)).isEqualTo(5);
            shadows.remove(PEER, five);
            assertNothingLeft(story);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_replica_with_an_unknown_target_or_proxy_is_stored_and_flagged_as_unknown(Family family) {
        runWithShadows(family, Row.ROOMY, (story, shadows) -> {
            FlowRecord stray = PeerFlows.flow(family, CLIENT, 1, VIP, Role.ROUTER.address(family), 8000, TCP);
            FlowRecord known = flow(story, OTHER_CLIENT, VIP, TARGET);
            FlowRecord strange = new FlowRecord(
                    known.protocol(),
                    known.client(),
                    known.vip(),
                    known.target(),
                    "of another configuration",
                    known.age(),
                    known.idle());
            Shadows.Result result = shadows.put(PEER, List.of(stray, strange));
            assertThat(result.stored()).isEqualTo(2);
            assertThat(result.unknown()).containsExactly(stray, strange);
            assertThat(shadows.claim(PEER, flow -> flow.client().equals(stray.client())))
                    .isZero();
            assertThat(shadows.count(PEER)).isEqualTo(2);
        });
    }
}
