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
class AdoptionTest extends PacketNamespaceTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_udp_flow_still_leaves_an_unavailable_target_after_an_upgrade(Family family) {
        run(family, script -> {
            // Each UDP flow records when Weir last checked that its target is available. An upgrade can leave a future
            // time in that field. Weir must still notice when the target becomes unavailable.
            long futureTimestamp = script.path().tables().now() + 100L * Setup.HZ;
            assertThat(adopt(
                            script,
                            UDP,
                            State.ESTABLISHED,
                            command -> FlowCommandAbi.FlowOrder.ACKNOWLEDGMENT.set(command, futureTimestamp)))
                    .isEqualTo(FlowCommandAbi.ORDER_DONE);
            script.sendRequest(script.udp(CLIENT, VIP));
            UnavailableTargetRows.disableTarget(script);
            script.advanceTime(1.1);
            Packet datagram = script.udp(CLIENT, VIP);
            script.fromClient(datagram).ending(TARGET).sent(script.forwarded(datagram, OTHER_TARGET));
        });
    }

    /**
     * An upgrade copies flows from the old flow table to the new one. A flow that was deleted from the new table in the
     * meantime must stay deleted.
     */
    @ParameterizedTest
    @EnumSource(Family.class)
    void an_upgrade_does_not_revive_a_deleted_flow(Family family) {
        run(family, script -> {
            script.handshake();
            script.path().tables().end(script.key(CLIENT, VIP, TCP));
            for (State state : List.of(State.ESTABLISHED, State.REPLACED)) {
                assertThat(adopt(script, TCP, state, command -> {})).isEqualTo(FlowCommandAbi.ORDER_KEPT);
            }
            assertThat(script.path().tables().flowCount()).isEqualTo(1);
            // A later connection from the same client port is a different flow, so the upgrade must copy it.
            script.advanceTime(5);
            assertThat(adopt(script, TCP, State.ESTABLISHED, command -> {})).isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.ESTABLISHED);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_handshake_can_complete_across_an_upgrade(Family family) {
        run(family, script -> {
            script.configure(Setup::withEvents);
            assertThat(adopt(script, TCP, State.SYN_SENT, command -> {})).isEqualTo(FlowCommandAbi.ORDER_DONE);
            script.sendReply(script.synAck(TARGET, CLIENT));
            Packet ack = script.tcp(CLIENT, VIP, ACK);
            script.fromClient(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(script.forwarded(ack));
            List<Long> handshakeMicros = new ArrayList<>();
            try (RingBuffer ring = new RingBuffer(script.path().objects().map(MapShape.EVENTS))) {
                ring.consume(event -> handshakeMicros.add(NodeAbi.Event.HANDSHAKE.get(event)), Integer.MAX_VALUE);
            }
            assertThat(handshakeMicros).containsExactly(0L);
        });
    }

    /** An upgrade copies each flow twice. In direct server return, the client's FIN sets the FIN flags of both ends. */
    @ParameterizedTest
    @EnumSource(Family.class)
    void an_upgrade_closes_a_flow_with_both_fin_flags_except_in_direct_server_return(Family family) {
        for (int mode : new int[] {FlowAbi.MODE_NAT, FlowAbi.MODE_DSR}) {
            run(family, script -> {
                for (int result : new int[] {FlowCommandAbi.ORDER_DONE, FlowCommandAbi.ORDER_KEPT}) {
                    assertThat(adopt(script, TCP, State.ESTABLISHED, command -> {
                                FlowCommandAbi.FlowOrder.MODE.set(command, mode);
                                FlowCommandAbi.FlowOrder.FLAGS.set(
                                        command, FlowAbi.FLOW_FIN_CLIENT | FlowAbi.FLOW_FIN_TARGET);
                            }))
                            .isEqualTo(result);
                }
                assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().state())
                        .isEqualTo(mode == FlowAbi.MODE_DSR ? State.ESTABLISHED : State.CLOSING);
            });
        }
    }

    @Test
    void an_upgrade_keeps_the_newer_of_two_connections_from_the_same_client_port() {
        run(Family.V4, script -> {
            assertThat(adopt(script, TCP, State.ESTABLISHED, spliced(1, Setup.HZ / 4)))
                    .isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(adopt(script, TCP, State.ESTABLISHED, spliced(2, 0))).isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(adopt(script, TCP, State.REPLACED, spliced(1, Setup.HZ))).isEqualTo(FlowCommandAbi.ORDER_KEPT);
            assertThat(script.path().tables().count(State.ESTABLISHED)).isEqualTo(1);
        });
    }

    @Test
    void a_closed_sni_connection_does_not_block_a_new_one_from_the_same_port() {
        run(Family.V4, script -> {
            assertThat(adopt(script, TCP, State.REPLACED, spliced(1, 0))).isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(adopt(script, TCP, State.ESTABLISHED, spliced(2, 0))).isEqualTo(FlowCommandAbi.ORDER_DONE);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_migrated_connection_keeps_its_translation_between_ipv4_and_ipv6(Family family) {
        run(family, script -> {
            CrossFamilyConnection connection = CrossFamilyConnection.start(script);
            assertThat(adopt(script, TCP, State.ESTABLISHED, crossFamily(script)))
                    .isEqualTo(FlowCommandAbi.ORDER_DONE);
            assertThat(adopt(script, TCP, State.ESTABLISHED, crossFamily(script)))
                    .isEqualTo(FlowCommandAbi.ORDER_KEPT);
            script.path().invalidateCounters();
            connection.sendReply(connection.reply(ACK));
            connection.exchangeData();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_cross_family_handshake_survives_an_upgrade(Family family) {
        run(family, script -> {
            CrossFamilyConnection connection = CrossFamilyConnection.start(script);
            assertThat(adopt(script, TCP, State.SYN_SENT, crossFamily(script))).isEqualTo(FlowCommandAbi.ORDER_DONE);
            connection.completeHandshake().exchangeData();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void per_datagram_flows_survive_an_upgrade(Family family) {
        run(family, script -> {
            List<Role> targets = List.of(TARGET, OTHER_TARGET);
            for (Role target : targets) {
                assertThat(adopt(script, UDP, State.PER_DATAGRAM, command -> setTarget(command, target, family)))
                        .isEqualTo(FlowCommandAbi.ORDER_DONE);
            }
            targets.forEach(target -> script.sendReply(script.udp(target, CLIENT)));
            assertThat(script.path().tables().flowCount()).isZero();
        });
    }

    private static Consumer<MemorySegment> crossFamily(PacketScript script) {
        Family targetFamily = CrossFamilyConnection.otherFamily(script.family());
        int sourceIndex = new SourceTable(script.path().objects()::map).number(Modes.HOST.address(targetFamily));
        return command -> {
            setTarget(command, TARGET, targetFamily);
            FlowCommandAbi.FlowOrder.MODE.set(command, FlowAbi.MODE_FULL_NAT | FlowAbi.MODE_CROSS_FAMILY);
            FlowCommandAbi.FlowOrder.SOURCE.set(command, sourceIndex);
            FlowCommandAbi.FlowOrder.SOURCE_PORT.set(command, Modes.FIRST_PORT);
        };
    }

    private static void setTarget(MemorySegment command, Role target, Family family) {
        for (int word = 0; word < FlowCommandAbi.FlowOrder.TARGET.count(); word++) {
            FlowCommandAbi.FlowOrder.TARGET.set(command, word, 0);
        }
        Addresses.put(FlowCommandAbi.FlowOrder.TARGET, command, target.address(family));
        FlowCommandAbi.FlowOrder.TARGET_PORT.set(command, target.port());
        FlowCommandAbi.FlowOrder.INDEX.set(command, Setup.index(target, family));
    }

    private static Consumer<MemorySegment> spliced(int offset, long ageJiffies) {
        return command -> {
            FlowCommandAbi.FlowOrder.SCALES.set(command, 8);
            FlowCommandAbi.FlowOrder.ACKNOWLEDGMENT.set(command, offset);
            FlowCommandAbi.FlowOrder.AGE.set(command, ageJiffies);
        };
    }

    /** Inserts a new flow between CLIENT and TARGET as if it were copied from the previous BPF maps. */
    private static int adopt(PacketScript script, int protocol, State state, Consumer<MemorySegment> customizer) {
        return script.path().tables().sendCommand(script.key(CLIENT, VIP, protocol), command -> {
            setTarget(command, TARGET, script.family());
            for (int i = 0; i < FlowCommandAbi.FlowOrder.PROXY.count(); i++) {
                FlowCommandAbi.FlowOrder.PROXY.set(command, i, Setup.PROXY >>> 8 * i);
            }
            FlowCommandAbi.FlowOrder.STATE.set(command, state.ordinal());
            FlowCommandAbi.FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_ADOPT);
            customizer.accept(command);
        });
    }
}
