package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.maps.SourceTable;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.testing.KernelTest;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests flow migration: an upgrade copies flows from the old BPF maps to the new ones while traffic continues. */
@KernelTest
class AdoptionTest extends SurroundedTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_migrated_udp_flow_can_move_away_from_an_unavailable_target(Family family) {
        run(family, story -> {
            // A migration can leave a UDP flow's timestamp at 0. In the weeks before the jiffies clock wraps around, 0
            // looks like a time in the future. Simulate this with a future timestamp. The flow must still switch to
            // another target when its own becomes unavailable.
            long meaningless = story.path().tables().now() + 100L * Setup.HZ;
            assertThat(adopt(
                            story,
                            UDP,
                            State.ESTABLISHED,
                            order -> FlowCommandAbi.FlowOrder.ACKNOWLEDGMENT.set(order, meaningless)))
                    .isEqualTo(FlowCommandAbi.ORDER_DONE);
            story.asks(story.udp(CLIENT, VIP));
            LeavingRows.leave(story);
            story.later(1.1);
            Packet datagram = story.udp(CLIENT, VIP);
            story.client(datagram).ending(TARGET).sent(story.forwarded(datagram, OTHER_TARGET));
        });
    }

    /**
     * Also checks that this rule is temporary: five seconds after a flow has ended, an upgrade can again copy a flow
     * with the same addresses and ports.
     */
    @ParameterizedTest
    @EnumSource(Family.class)
    void an_upgrade_does_not_copy_a_flow_that_has_just_ended_in_the_new_table(Family family) {
        run(family, story -> {
            story.handshake();
            story.path().tables().end(story.key(CLIENT, VIP, TCP));
            for (State state : List.of(State.ESTABLISHED, State.REPLACED)) {
                assertThat(adopt(story, TCP, state, order -> {})).isEqualTo(FlowCommandAbi.ORDER_KEPT);
            }
            assertThat(story.path().tables().flowCount()).isEqualTo(1);
            story.later(5);
            assertThat(adopt(story, TCP, State.ESTABLISHED, order -> {})).isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.ESTABLISHED);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_migrated_half_open_connection_completes_but_reports_no_handshake_time(Family family) {
        run(family, story -> {
            story.node(Setup::withEvents);
            assertThat(adopt(story, TCP, State.SYN_SENT, order -> {})).isEqualTo(FlowCommandAbi.ORDER_DONE);
            story.answers(story.synAck(TARGET, CLIENT));
            Packet ack = story.tcp(CLIENT, VIP, ACK);
            story.client(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(story.forwarded(ack));
            List<Long> micros = new ArrayList<>();
            try (RingBuffer ring = new RingBuffer(story.path().objects().map(MapShape.EVENTS))) {
                ring.consume(event -> micros.add(NodeAbi.Event.HANDSHAKE.get(event)), Integer.MAX_VALUE);
            }
            assertThat(micros).containsExactly(0L);
        });
    }

    @Test
    void migration_keeps_the_newer_of_two_sni_connections_from_the_same_client_port() {
        run(Family.V4, story -> {
            assertThat(adopt(story, TCP, State.ESTABLISHED, spliced(1, Setup.HZ / 4)))
                    .isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(adopt(story, TCP, State.ESTABLISHED, spliced(2, 0))).isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(adopt(story, TCP, State.REPLACED, spliced(1, Setup.HZ))).isEqualTo(FlowCommandAbi.ORDER_KEPT);
            assertThat(story.path().tables().count(State.ESTABLISHED)).isEqualTo(1);
        });
    }

    @Test
    void an_sni_connection_is_migrated_even_if_an_ended_connection_used_the_same_port() {
        run(Family.V4, story -> {
            assertThat(adopt(story, TCP, State.REPLACED, spliced(1, 0))).isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(adopt(story, TCP, State.ESTABLISHED, spliced(2, 0))).isEqualTo(FlowCommandAbi.ORDER_DONE);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_migrated_connection_keeps_its_translation_between_ipv4_and_ipv6(Family family) {
        run(family, story -> {
            Crossing connection = Crossing.start(story);
            assertThat(adopt(story, TCP, State.ESTABLISHED, crossing(story))).isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(adopt(story, TCP, State.ESTABLISHED, crossing(story))).isEqualTo(FlowCommandAbi.ORDER_KEPT);
            story.path().rereadCounters();
            connection.answers(connection.reply(ACK));
            connection.exchanges();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_half_open_cross_family_connection_survives_a_migration(Family family) {
        run(family, story -> {
            Crossing connection = Crossing.start(story);
            assertThat(adopt(story, TCP, State.SYN_SENT, crossing(story))).isEqualTo(FlowCommandAbi.ORDER_DONE);
            connection.completes().exchanges();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void replies_of_per_datagram_flows_are_still_forwarded_after_an_upgrade(Family family) {
        run(family, story -> {
            List<Role> targets = List.of(TARGET, OTHER_TARGET);
            for (Role target : targets) {
                assertThat(adopt(story, UDP, State.PER_DATAGRAM, order -> aim(order, target, family)))
                        .isEqualTo(FlowCommandAbi.ORDER_DONE);
            }
            targets.forEach(target -> story.answers(story.udp(target, CLIENT)));
            assertThat(story.path().tables().flowCount()).isZero();
        });
    }

    private static Consumer<MemorySegment> crossing(Story story) {
        Family targets = Crossing.other(story.family());
        int source = new SourceTable(story.path().objects()::map).number(Modes.HOST.address(targets));
        return order -> {
            aim(order, TARGET, targets);
            FlowCommandAbi.FlowOrder.MODE.set(order, FlowAbi.MODE_FULL_NAT | FlowAbi.MODE_CROSS_FAMILY);
            FlowCommandAbi.FlowOrder.SOURCE.set(order, source);
            FlowCommandAbi.FlowOrder.SOURCE_PORT.set(order, Modes.FIRST_PORT);
        };
    }

    private static void aim(MemorySegment order, Role target, Family family) {
        for (int word = 0; word < FlowCommandAbi.FlowOrder.TARGET.count(); word++) {
            FlowCommandAbi.FlowOrder.TARGET.set(order, word, 0);
        }
        Addresses.put(FlowCommandAbi.FlowOrder.TARGET, order, target.address(family));
        FlowCommandAbi.FlowOrder.TARGET_PORT.set(order, target.port());
        FlowCommandAbi.FlowOrder.INDEX.set(order, Setup.index(target, family));
    }

    private static Consumer<MemorySegment> spliced(int offset, long age) {
        return order -> {
            FlowCommandAbi.FlowOrder.SCALES.set(order, 8);
            FlowCommandAbi.FlowOrder.ACKNOWLEDGMENT.set(order, offset);
            FlowCommandAbi.FlowOrder.AGE.set(order, age);
        };
    }

    /** Inserts a new flow between CLIENT and TARGET as if it were copied from the previous BPF maps. */
    private static int adopt(Story story, int protocol, State state, Consumer<MemorySegment> more) {
        return story.path().tables().order(story.key(CLIENT, VIP, protocol), order -> {
            aim(order, TARGET, story.family());
            for (int i = 0; i < FlowCommandAbi.FlowOrder.PROXY.count(); i++) {
                FlowCommandAbi.FlowOrder.PROXY.set(order, i, Setup.PROXY >>> 8 * i);
            }
            FlowCommandAbi.FlowOrder.STATE.set(order, state.ordinal());
            FlowCommandAbi.FlowOrder.WORK.set(order, FlowCommandAbi.ORDER_ADOPT);
            more.accept(order);
        });
    }
}
