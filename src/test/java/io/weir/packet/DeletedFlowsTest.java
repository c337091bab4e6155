// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;

import io.weir.dataplane.abi.Reason;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how packets are handled after an operator has deleted their connection. */
@KernelTest
class DeletedFlowsTest extends SurroundedTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_segment_from_the_client_of_a_deleted_flow_resets_both_ends(Family family) {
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
    void in_direct_return_a_deleted_flow_is_reset_even_after_the_client_has_sent_its_fin(Family family) {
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
    void in_full_nat_a_segment_from_the_target_of_a_deleted_flow_resets_both_ends(Family family) {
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
    void an_rst_for_a_deleted_flow_does_not_reach_a_new_connection_that_reuses_its_nat_port(Family family) {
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

    private static void delete(Story story) {
        story.path().tables().end(story.key(CLIENT, VIP, TCP));
        story.path().rereadCounters();
        story.path().forgetSums(true);
    }
}
