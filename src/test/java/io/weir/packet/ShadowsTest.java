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
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.flows.ShadowTable;
import io.weir.flow.FlowCopies;
import io.weir.flow.FlowRecord;
import io.weir.flow.Shadows;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.model.NodeId;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.testing.KernelTest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests the commands that store, remove and take over flows replicated from peers. {@link PromotionRows} tests how the
 * data path handles the packets of such flows.
 */
@KernelTest
class ShadowsTest extends SurroundedTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void replicated_flows_are_read_back_unchanged_and_only_their_owner_can_remove_them(Family family) {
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
            // The client's packet made this node the flow's owner, so a handover between two peers has no effect.
            shadows.handOver(OTHER_PEER, PEER, List.of(flow));
            assertThat(shadows.size()).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_tcp_sequence_offset_distinguishes_connections_with_the_same_addresses(Family family) {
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
    void a_peer_cannot_take_over_a_flow_that_was_active_more_recently_on_this_node(Family family) {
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
    void only_a_newer_flow_from_a_peer_replaces_a_local_flow_with_the_same_client_port(Family family) {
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
    void if_two_peers_report_different_connections_from_one_client_port_the_newer_connection_is_kept(Family family) {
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
    void an_idle_local_flow_that_a_peer_takes_over_is_not_reported_as_closed(Family family) {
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
    void a_flow_is_not_taken_over_if_it_is_already_local_or_the_table_is_full(Family family) {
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
    void a_full_replica_table_accepts_new_flows_after_this_node_takes_over_some_replicas(Family family) {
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

    private static List<FlowRecord> many(Story story, int count) {
        List<FlowRecord> flows = new ArrayList<>();
        for (int port = 1; port <= count; port++) {
            flows.add(PeerFlows.flow(
                    story.family(), CLIENT, port, VIP, TARGET.address(story.family()), TARGET.port(), TCP));
        }
        return flows;
    }

    private static FlowRecord flow(Story story, Role client, Role vip, Role target) {
        return PeerFlows.flow(story.family(), client, vip, target, TCP);
    }

    private static List<FlowRecord> found(ShadowTable shadows, NodeId owner) {
        List<FlowRecord> found = new ArrayList<>();
        shadows.removeIf(owner, flow -> {
            found.add(flow);
            return false;
        });
        return found;
    }

    private static long active(Story story, Role target) {
        return story.path()
                .counters()
                .targets()
                .getOrDefault(Setup.index(target, story.family()), Map.of())
                .getOrDefault(Count.ACTIVE, 0L);
    }

    private static List<String> events(Story story) {
        List<String> events = new ArrayList<>();
        try (RingBuffer ring = new RingBuffer(story.path().objects().map(MapShape.EVENTS))) {
            ring.consume(
                    event -> {
                        boolean opened = NodeAbi.Event.TYPE.get(event) == NodeAbi.EVENT_OPENED;
                        boolean promoted = (NodeAbi.Event.FLAGS.getInt(event) & FlowAbi.FLOW_PROMOTED) != 0;
                        long age = NodeAbi.Event.DURATION.get(event) / Setup.HZ;
                        events.add(
                                (opened ? "opened" : "closed") + (promoted ? ", promoted" : "") + " at " + age + " s");
                    },
                    100);
        }
        return events;
    }

    private static void assertNothingLeft(Story story) {
        assertThat(story.path().shadows().size()).isZero();
        assertThat(story.path().tables().count(State.SHADOWED)).isZero();
    }

    private static void runWithShadows(Family family, int room, BiConsumer<Story, ShadowTable> test) {
        run(family, Hook.XDP, room, story -> test.accept(story, story.path().shadows()));
    }
}
