// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.ExpiryTimer.await;
import static io.weir.packet.ExpiryTimer.awaitFullScan;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how packets and flow records are handled after an operator has deleted their connection. */
@KernelTest
class DeletedFlowsTest extends PacketNamespaceTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void both_ends_of_a_deleted_connection_get_an_rst(Family family) {
        run(family, script -> {
            script.handshake();
            delete(script);
            Packet fin = script.tcp(CLIENT, VIP, FIN | ACK);
            Packet reset = script.tcp(CLIENT, VIP, RST | ACK);
            namespace.tap().drain();
            script.fromClient(fin).replied(Reason.ENDED, SnatConnection.reset(fin));
            Step.assertFrames(namespace.tap().drain(), List.of(reset));
            script.sendRequest(reset);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void data_from_the_target_gets_an_rst_after_the_flow_is_deleted(Family family) {
        run(family, script -> {
            script.handshake();
            delete(script);

            Packet data = script.tcp(TARGET, CLIENT, ACK);
            script.fromTarget(data).replied(Reason.ENDED, SnatConnection.reset(data));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_client_can_connect_directly_to_the_target_after_its_flow_is_deleted(Family family) {
        run(family, script -> {
            script.handshake();
            delete(script);

            script.fromClient(script.syn(CLIENT, TARGET)).passed(Reason.NOT_SERVICE);
            script.fromTarget(script.tcp(TARGET, CLIENT, ACK)).passed(Reason.NOT_SERVICE);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_half_closed_connection_is_reset_after_its_flow_is_deleted(Family family) {
        run(family, script -> {
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
            delete(script);
            Packet ack = script.tcp(CLIENT, VIP, ACK);
            script.fromClient(ack).replied(Reason.ENDED, SnatConnection.reset(ack));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void deleting_a_half_closed_dsr_flow_resets_the_client(Family family) {
        run(family, script -> {
            DirectReturnRows.DsrClient direct = DirectReturnRows.DsrClient.of(script, DsrVariant.ALL.getFirst());
            direct.connect(CLIENT, TARGET);
            direct.assertReaches(TARGET, script.tcp(CLIENT, VIP, FIN | ACK));
            delete(script);
            Packet ack = script.tcp(CLIENT, VIP, ACK);
            script.fromClient(ack).replied(Reason.ENDED, SnatConnection.reset(ack));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_deleted_full_nat_flow_is_reset_at_both_ends(Family family) {
        run(family, script -> {
            script.setModes(FullNatRows.FULL_NAT);
            SnatConnection connection = SnatConnection.defaults(script).connect();
            delete(script);
            script.fromTarget(connection.reply(ACK)).replied(Reason.ENDED, SnatConnection.reset(connection.reply(ACK)));
            connection.sendReply(connection.reply(RST | ACK));
            connection.sendRequest(connection.request(RST | ACK));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_late_rst_does_not_break_a_new_connection_on_the_same_nat_port(Family family) {
        run(family, script -> {
            script.setModes(FullNatRows.FULL_NAT);
            SnatConnection first = SnatConnection.defaults(script).connect();
            delete(script);
            SnatConnection second = first.withClient(OTHER_CLIENT).connect();
            script.fromClient(first.request(RST)).dropped(Reason.ENDED);
            second.exchangeData();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void replies_on_a_deleted_flow_get_an_rst_only_for_a_limited_time(Family family) {
        run(family, script -> {
            script.handshake();
            delete(script);
            Packet synAck = script.synAck(TARGET, CLIENT);
            script.fromTarget(synAck).replied(Reason.ENDED, SnatConnection.reset(synAck));
            script.advanceTime(21);
            script.fromTarget(synAck).passed(Reason.NOT_SERVICE);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_syn_ack_for_a_deleted_flow_passes_the_egress_hook_unchanged(Family family) {
        run(family, script -> {
            script.handshake();
            delete(script);
            script.injectAt(
                            Hook.EGRESS,
                            Side.SERVERS,
                            script.synAck(TARGET, CLIENT).frame())
                    .passed(Reason.NOT_SERVICE);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void deleting_a_cross_family_flow_resets_both_ends(Family family) {
        run(family, script -> {
            CrossFamilyConnection connection =
                    CrossFamilyConnection.start(script).connect();
            delete(script);
            for (CrossFamilyConnection.End end : connection.ends()) {
                Packet data = end.isClient() ? connection.request(ACK) : connection.reply(ACK);
                end.send(data).replied(Reason.ENDED, SnatConnection.reset(data));
                end.assertTranslated(end.isClient() ? connection.request(RST | ACK) : connection.reply(RST | ACK));
            }
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void deleting_a_flow_twice_decrements_the_active_flow_count_only_once(Family family) {
        run(family, script -> {
            script.configure(setup -> setup.withTotals().withEvents());
            script.handshake();
            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            Counters before = script.path().counters();
            script.path().tables().end(script.key(CLIENT, VIP, TCP));
            script.path().tables().end(script.key(CLIENT, VIP, TCP)); // deleting it again has no effect
            // Flows are deleted by their client-side key, so deleting by the key of the reply direction has no effect.
            script.path().tables().end(script.key(TARGET, CLIENT, TCP));
            script.path().objects().startExpiry();
            await(script, () -> script.flow(TARGET, CLIENT, TCP).isEmpty());
            assertThat(script.flow(OTHER_CLIENT, VIP, TCP)).isPresent();
            await(script, () -> script.path().tables().read().totals().size() == 1);
            assertThat(script.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.ACTIVE, -1L)));
            awaitFullScan(script); // the deleted flow must survive another expiry scan, and still cause RSTs
            script.path().disableChecksumOffload(true);
            for (int flags : new int[] {ACK, FIN | ACK}) {
                Packet packet = script.tcp(CLIENT, VIP, flags);
                DataPath.Result reply = script.path().process(Hook.XDP, Side.CLIENTS, packet.frame(), 0);
                assertThat(reply.verdict()).isEqualTo(Hook.Verdict.SENT);
                assertThat(Dissector.describe(reply.frame())).contains("tcp 80 > 40000 flags " + RST);
            }
            assertThat(script.path().counters().since(before).reasons()).containsEntry(Reason.ENDED, 2L);
            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
            Packet syn = script.syn(CLIENT, VIP);
            assertThat(script.path()
                            .process(Hook.XDP, Side.CLIENTS, syn.frame(), 0)
                            .verdict())
                    .isEqualTo(Hook.Verdict.SENT);
            assertThat(script.halfOpen(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.SYN_SENT);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_can_be_deleted_after_its_client_reconnects_from_the_same_port(Family family) {
        run(family, script -> {
            script.handshake();
            script.advanceTime(2);
            for (int i = 0; i < 3; i++) {
                script.sendReply(script.tcp(TARGET, CLIENT, RST));
                Packet syn = script.syn(CLIENT, VIP);
                script.fromClient(syn).ending(TARGET).counting(Count.SYNS).sent(script.forwarded(syn));
                script.sendReply(script.synAck(TARGET, CLIENT));
                Packet ack = script.tcp(CLIENT, VIP, ACK);
                script.fromClient(ack)
                        .counting(Count.HANDSHAKES)
                        .confirming(TARGET)
                        .sent(script.forwarded(ack));
                script.advanceTime(2);
                Counters before = script.path().counters();
                assertThat(script.path().tables().end(script.key(CLIENT, VIP, TCP)))
                        .isTrue();
                script.path().disableChecksumOffload(true);
                script.path().process(Hook.XDP, Side.CLIENTS, ack.frame(), 0);
                assertThat(script.path().counters().since(before).reasons()).containsEntry(Reason.ENDED, 1L);
                script.path().disableChecksumOffload(false);
                script.handshake();
                script.advanceTime(2);
            }
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_marked_as_deleted_is_freed_when_the_table_fills_up(Family family) {
        run(family, script -> {
            script.handshake();
            script.path().tables().end(script.key(CLIENT, VIP, TCP));
            script.path().objects().startExpiry();
            await(script, () -> script.flow(TARGET, CLIENT, TCP).isEmpty());
            assertThat(script.path().tables().flowCount()).isEqualTo(1);
            script.configure(setup -> setup.withHighWatermark(1));
            await(script, () -> script.path().tables().flowCount() == 0);
        });
    }

    /** A busy node is often half full, because it keeps the records of deleted flows until then. */
    @ParameterizedTest
    @EnumSource(Family.class)
    void a_half_full_table_keeps_a_deleted_flow_while_its_probes_may_be_answered(Family family) {
        run(family, script -> {
            script.handshake();
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            script.configure(setup -> setup.withHighWatermark(3));
            delete(script);

            ExpiryTimer.scanAfter(script, 15);
            assertThat(script.path().tables().flowCount()).isEqualTo(2);
            ExpiryTimer.scanAfter(script, 6);
            assertThat(script.path().tables().flowCount()).isEqualTo(1);
        });
    }

    private static void delete(PacketScript script) {
        script.path().tables().end(script.key(CLIENT, VIP, TCP));
        script.path().invalidateCounters();
        script.path().disableChecksumOffload(true);
    }
}
