// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.ExpiryTimer.await;
import static io.weir.packet.ExpiryTimer.passAll;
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
class DeletedFlowsTest extends SurroundedTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void after_a_flow_is_deleted_a_segment_from_the_client_resets_both_ends(Family family) {
        run(family, story -> {
            story.handshake();
            delete(story);
            Packet fin = story.tcp(CLIENT, VIP, FIN | ACK);
            Packet reset = story.tcp(CLIENT, VIP, RST | ACK);
            surroundings.tap().take();
            story.client(fin).answered(Reason.ENDED, Translated.reset(fin));
            Step.assertFrames(surroundings.tap().take(), List.of(reset));
            story.asks(reset);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_target_that_sends_data_on_a_deleted_flow_is_reset(Family family) {
        run(family, story -> {
            story.handshake();
            delete(story);

            Packet data = story.tcp(TARGET, CLIENT, ACK);
            story.target(data).answered(Reason.ENDED, Translated.reset(data));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_direct_connection_to_a_target_may_reuse_the_client_port_of_a_deleted_flow(Family family) {
        run(family, story -> {
            story.handshake();
            delete(story);

            story.client(story.syn(CLIENT, TARGET)).passed(Reason.NOT_SERVICE);
            story.target(story.tcp(TARGET, CLIENT, ACK)).passed(Reason.NOT_SERVICE);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_half_closed_connection_is_reset_after_its_flow_is_deleted(Family family) {
        run(family, story -> {
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
            delete(story);
            Packet ack = story.tcp(CLIENT, VIP, ACK);
            story.client(ack).answered(Reason.ENDED, Translated.reset(ack));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_deleted_dsr_flow_is_reset_even_if_the_client_already_sent_a_fin(Family family) {
        run(family, story -> {
            DirectReturnRows.Direct direct = DirectReturnRows.Direct.of(story, DirectWay.ALL.getFirst());
            direct.connects(CLIENT, TARGET);
            direct.reaches(TARGET, story.tcp(CLIENT, VIP, FIN | ACK));
            delete(story);
            Packet ack = story.tcp(CLIENT, VIP, ACK);
            story.client(ack).answered(Reason.ENDED, Translated.reset(ack));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_deleted_full_nat_flow_is_reset_at_both_ends_when_the_target_sends_a_packet(Family family) {
        run(family, story -> {
            story.forwardBy(FullNatRows.FULL_NAT);
            Translated connection = Translated.usual(story).connects();
            delete(story);
            story.target(connection.reply(ACK)).answered(Reason.ENDED, Translated.reset(connection.reply(ACK)));
            connection.answers(connection.reply(RST | ACK));
            connection.asks(connection.request(RST | ACK));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_late_rst_does_not_break_a_new_connection_on_the_same_nat_port(Family family) {
        run(family, story -> {
            story.forwardBy(FullNatRows.FULL_NAT);
            Translated first = Translated.usual(story).connects();
            delete(story);
            Translated second = first.of(OTHER_CLIENT).connects();
            story.client(first.request(RST)).dropped(Reason.ENDED);
            second.exchanges();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_late_packet_from_the_target_of_a_deleted_flow_passes_unchanged(Family family) {
        run(family, story -> {
            story.handshake();
            delete(story);
            Packet synAck = story.synAck(TARGET, CLIENT);
            story.target(synAck).answered(Reason.ENDED, Translated.reset(synAck));
            story.later(21);
            story.target(synAck).passed(Reason.NOT_SERVICE);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_syn_ack_for_a_deleted_flow_passes_the_egress_hook_unchanged(Family family) {
        run(family, story -> {
            story.handshake();
            delete(story);
            story.at(Hook.EGRESS, Side.SERVERS, story.synAck(TARGET, CLIENT).frame())
                    .passed(Reason.NOT_SERVICE);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void each_end_of_a_deleted_cross_family_flow_gets_an_rst_in_its_own_address_family(Family family) {
        run(family, story -> {
            Crossing connection = Crossing.start(story).connects();
            delete(story);
            for (Crossing.End end : connection.ends()) {
                Packet data = end.isClient() ? connection.request(ACK) : connection.reply(ACK);
                end.sends(data).answered(Reason.ENDED, Translated.reset(data));
                end.passes(end.isClient() ? connection.request(RST | ACK) : connection.reply(RST | ACK));
            }
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_that_is_deleted_twice_is_counted_as_ended_only_once(Family family) {
        run(family, story -> {
            story.node(setup -> setup.withTotals().withEvents());
            story.handshake();
            story.answers(story.tcp(TARGET, CLIENT, ACK));
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            Counters before = story.path().counters();
            story.path().tables().end(story.key(CLIENT, VIP, TCP));
            story.path().tables().end(story.key(CLIENT, VIP, TCP)); // deleting it again has no effect
            // Flows are deleted by their client-side key, so deleting by the key of the reply direction has no effect.
            story.path().tables().end(story.key(TARGET, CLIENT, TCP));
            story.path().objects().startExpiry();
            await(story, () -> story.flow(TARGET, CLIENT, TCP).isEmpty());
            assertThat(story.flow(OTHER_CLIENT, VIP, TCP)).isPresent();
            await(story, () -> story.path().tables().read().totals().size() == 1);
            assertThat(story.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.ACTIVE, -1L)));
            passAll(story); // the deleted flow must survive another expiry scan, and still cause RSTs
            story.path().forgetSums(true);
            for (int flags : new int[] {ACK, FIN | ACK}) {
                Packet packet = story.tcp(CLIENT, VIP, flags);
                DataPath.Passage answer = story.path().pass(Hook.XDP, Side.CLIENTS, packet.frame(), 0);
                assertThat(answer.verdict()).isEqualTo(Hook.Verdict.SENT);
                assertThat(Dissector.text(answer.frame())).contains("tcp 80 > 40000 flags " + RST);
            }
            assertThat(story.path().counters().since(before).reasons()).containsEntry(Reason.ENDED, 2L);
            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
            Packet syn = story.syn(CLIENT, VIP);
            assertThat(story.path().pass(Hook.XDP, Side.CLIENTS, syn.frame(), 0).verdict())
                    .isEqualTo(Hook.Verdict.SENT);
            assertThat(story.halfOpen(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.SYN_SENT);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_deleted_connection_is_reset_even_on_a_reused_client_port(Family family) {
        run(family, story -> {
            story.handshake();
            story.later(2);
            for (int i = 0; i < 3; i++) {
                story.answers(story.tcp(TARGET, CLIENT, RST));
                Packet syn = story.syn(CLIENT, VIP);
                story.client(syn).ending(TARGET).counting(Count.SYNS).sent(story.forwarded(syn));
                story.answers(story.synAck(TARGET, CLIENT));
                Packet ack = story.tcp(CLIENT, VIP, ACK);
                story.client(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(story.forwarded(ack));
                story.later(2);
                Counters before = story.path().counters();
                assertThat(story.path().tables().end(story.key(CLIENT, VIP, TCP)))
                        .isTrue();
                story.path().forgetSums(true);
                story.path().pass(Hook.XDP, Side.CLIENTS, ack.frame(), 0);
                assertThat(story.path().counters().since(before).reasons()).containsEntry(Reason.ENDED, 1L);
                story.path().forgetSums(false);
                story.handshake();
                story.later(2);
            }
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_full_table_evicts_the_leftover_records_of_manually_deleted_flows(Family family) {
        run(family, story -> {
            story.handshake();
            story.path().tables().end(story.key(CLIENT, VIP, TCP));
            story.path().objects().startExpiry();
            await(story, () -> story.flow(TARGET, CLIENT, TCP).isEmpty());
            assertThat(story.path().tables().flowCount()).isEqualTo(1);
            story.node(setup -> setup.withHighWatermark(1));
            await(story, () -> story.path().tables().flowCount() == 0);
        });
    }

    private static void delete(Story story) {
        story.path().tables().end(story.key(CLIENT, VIP, TCP));
        story.path().rereadCounters();
        story.path().forgetSums(true);
    }
}
