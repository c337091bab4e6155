package io.weir.packet;

import static io.weir.packet.ExpiryTimer.await;
import static io.weir.packet.ExpiryTimer.expired;
import static io.weir.packet.ExpiryTimer.passAll;
import static io.weir.packet.ExpiryTimer.rest;
import static io.weir.packet.ExpiryTimer.slices;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.NodeAbi;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.testing.KernelTest;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how the BPF timer removes and counts expired flows. Each test has its own data path and timer. */
@KernelTest
class ExpiryTest extends SurroundedTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_expired_flow_is_removed_in_both_directions(Family family) {
        run(family, story -> {
            story.node(Setup::withTotals);
            story.handshake();
            story.answers(story.tcp(TARGET, CLIENT, ACK));
            story.later(Setup.TCP_MEMORY_SECONDS + 1);
            Counters before = story.path().counters();
            story.path().objects().startExpiry();
            await(story, () -> story.path().tables().flowCount() == 0);
            Tables tables = story.path().tables().read();
            assertThat(tables.flows()).isEmpty();
            assertThat(tables.totals()).isEmpty();
            assertThat(story.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.ACTIVE, -1L)));
            assertThat(expired(story)).isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_does_not_expire_while_one_side_sends(Family family) {
        run(family, story -> {
            story.handshake();
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            story.later(Setup.TCP_MEMORY_SECONDS + 1);
            story.answers(story.tcp(TARGET, CLIENT, ACK));
            story.path().objects().startExpiry();
            passAll(story);
            assertThat(story.path().tables().flowCount()).isEqualTo(1);
            assertThat(story.flow(CLIENT, VIP, TCP)).isPresent();
            assertThat(story.flow(TARGET, CLIENT, TCP)).isPresent();
            assertThat(story.flow(OTHER_CLIENT, VIP, TCP)).isEmpty();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_packet_from_the_target_reactivates_a_flow_after_its_idle_timeout(Family family) {
        run(family, story -> {
            story.handshake();
            story.later(Setup.ESTABLISHED_SECONDS + 1);
            int target = Setup.index(TARGET, family);
            story.path().objects().startExpiry();
            await(story, () -> story.path().active(Setup.PROXY, target) == 0);
            assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.SILENT);
            assertThat(story.path().tables().flowCount()).isEqualTo(1);
            story.answers(story.tcp(TARGET, CLIENT, ACK));
            assertThat(story.path().active(Setup.PROXY, target)).isEqualTo(1);
            assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.ESTABLISHED);
            story.asks(story.tcp(CLIENT, VIP, ACK));
        });
    }

    @Test
    void direct_server_return_keeps_a_closed_flow_so_that_late_packets_reach_the_same_target() {
        run(Family.V4, story -> {
            story.forwardBy(Modes.of(Flag.DSR));
            Stream.of(story.syn(CLIENT, VIP), story.tcp(CLIENT, VIP, ACK), story.tcp(CLIENT, VIP, FIN | ACK))
                    .forEach(packet -> story.path().pass(Hook.XDP, Side.CLIENTS, packet.frame(), 0));
            int target = Setup.index(TARGET, Family.V4);
            assertThat(story.path().active(Setup.PROXY, target)).isEqualTo(1);
            story.later(Setup.CLOSING_SECONDS + 1);
            story.path().objects().startExpiry();
            await(story, () -> story.path().active(Setup.PROXY, target) == 0);
            passAll(story);

            story.weights(OTHER_TARGET);
            Packet late = story.tcp(CLIENT, VIP, ACK);
            assertThat(story.path()
                            .pass(Hook.XDP, Side.CLIENTS, late.frame(), 0)
                            .frame())
                    .isEqualTo(late.routed(TARGET.side(), TARGET).frame());
            assertThat(story.path().active(Setup.PROXY, target)).isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_udp_packet_after_the_idle_timeout_starts_a_new_flow_to_the_same_target(Family family) {
        run(family, story -> {
            story.node(setup -> setup.withTotals().withEvents());
            story.exchange();
            story.later(Setup.UDP_SECONDS + 1);
            int target = Setup.index(TARGET, family);
            story.path().objects().startExpiry();
            await(story, () -> story.path().tables().read().totals().isEmpty());
            assertThat(story.path().active(Setup.PROXY, target)).isZero();
            assertThat(story.flow(CLIENT, VIP, UDP).orElseThrow().state()).isEqualTo(State.SILENT);
            story.weights(OTHER_TARGET);
            Packet datagram = story.udp(CLIENT, VIP);
            story.path().pass(Hook.XDP, Side.CLIENTS, datagram.frame(), 0);
            assertThat(story.path().active(Setup.PROXY, target)).isEqualTo(1);
            assertThat(story.flow(CLIENT, VIP, UDP).orElseThrow().state()).isEqualTo(State.ESTABLISHED);
            assertThat(story.path().counters().targets().get(target).get(Count.CONNECTIONS))
                    .isEqualTo(2);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_past_its_idle_timeout_is_removed_when_its_target_sends_an_rst(Family family) {
        run(family, story -> {
            story.handshake();
            story.later(Setup.ESTABLISHED_SECONDS + 1);
            int target = Setup.index(TARGET, family);
            story.path().objects().startExpiry();
            await(story, () -> story.path().active(Setup.PROXY, target) == 0);
            story.answers(story.tcp(TARGET, CLIENT, RST));
            assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.CLOSING);
            story.later(Setup.CLOSING_SECONDS + 1);
            await(story, () -> story.path().tables().flowCount() == 0);
            assertThat(story.path().active(Setup.PROXY, target)).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void after_a_client_rst_a_flow_counts_as_active_only_until_the_closing_timeout(Family family) {
        run(family, story -> {
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, RST));
            story.later(Setup.CLOSING_SECONDS + 1);
            story.path().objects().startExpiry();
            await(story, () -> story.path().active(Setup.PROXY, Setup.index(TARGET, family)) == 0);
            story.asks(story.tcp(CLIENT, VIP, ACK)); // the client continues, as if the RST had been forged
            assertThat(story.path().active(Setup.PROXY, Setup.index(TARGET, family)))
                    .isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void flows_past_their_idle_timeout_are_evicted_when_the_table_fills(Family family) {
        run(family, story -> {
            story.handshake();
            story.later(Setup.ESTABLISHED_SECONDS + 1);
            story.path().objects().startExpiry();
            await(story, () -> story.path().active(Setup.PROXY, Setup.index(TARGET, family)) == 0);
            Packet syn = story.syn(OTHER_CLIENT, VIP);
            // This SYN ends no connection. ending(TARGET) accounts for the connection that timed out above, because
            // each step must list all counter changes since the previous step.
            story.client(syn).ending(TARGET).counting(Count.SYNS).sent(story.forwarded(syn));
            Packet synAck = story.synAck(TARGET, OTHER_CLIENT);
            story.target(synAck).sent(story.returned(synAck, VIP, OTHER_CLIENT));
            Packet ack = story.tcp(OTHER_CLIENT, VIP, ACK);
            story.client(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(story.forwarded(ack));
            assertThat(story.path().tables().flowCount()).isEqualTo(2);
            story.node(setup -> setup.withHighWatermark(3));
            await(story, () -> story.path().tables().flowCount() == 1);
            assertThat(story.flow(OTHER_CLIENT, VIP, TCP)).isPresent();
            assertThat(story.path().active(Setup.PROXY, Setup.index(TARGET, family)))
                    .isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void flows_that_the_target_has_reset_expire_early(Family family) {
        // The target resets two flows. One of the clients then reconnects from the same port. Each reset flow must be
        // counted as ended only once.
        run(family, story -> {
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            Packet reset = story.tcp(TARGET, OTHER_CLIENT, RST);
            story.later(2);
            story.target(reset).sent(story.returned(reset, VIP, OTHER_CLIENT));
            story.later(Setup.CLOSING_SECONDS + 1);
            story.handshake();
            story.target(story.tcp(TARGET, CLIENT, RST))
                    .counting(Count.EARLY_RESETS)
                    .sent(story.returned(story.tcp(TARGET, CLIENT, RST)));
            Packet syn = story.syn(CLIENT, VIP);
            story.client(syn).ending(TARGET).counting(Count.SYNS).sent(story.forwarded(syn));
            Counters before = story.path().counters();
            story.path().objects().startExpiry();
            await(story, () -> story.path().tables().flowCount() == 0);
            assertThat(story.path().tables().read().flows()).isEmpty();
            assertThat(story.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.ACTIVE, -1L)));
            assertThat(story.halfOpen(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.SYN_SENT);
        });
    }

    /**
     * Timestamps are 32-bit jiffies, which wrap around after 49 days. A signed difference of two timestamps overflows
     * after about 25 days.
     */
    @ParameterizedTest
    @EnumSource(Family.class)
    void the_age_of_a_long_lived_connection_does_not_wrap_around(Family family) {
        run(family, story -> {
            story.handshake();
            story.path().objects().startExpiry();
            for (int i = 0; i < 4; i++) {
                // Pause the expiry timer. Otherwise the timer could mark the flow as idle just as the packet arrives,
                // and the counter of active flows would be wrong for a moment.
                rest(story, NodeAbi.EXPIRY_PAUSE_SECONDS);
                story.later(Setup.TCP_MEMORY_SECONDS - 100);
                story.asks(story.tcp(CLIENT, VIP, ACK));
                rest(story, 0);
                passAll(story);
            }
            // Check that the flow's age has not wrapped around, which would make this old flow look new. Weir counts a
            // target's RST as a failure only on a flow that is less than a second old. So this RST must not be counted.
            story.answers(story.tcp(TARGET, CLIENT, RST));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_client_rst_does_not_shorten_the_timeout_of_its_flow(Family family) {
        run(family, story -> {
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, RST));
            story.later(Setup.ESTABLISHED_SECONDS - 20);
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            Packet reset = story.tcp(TARGET, OTHER_CLIENT, RST);
            story.target(reset).counting(Count.EARLY_RESETS).sent(story.returned(reset, VIP, OTHER_CLIENT));
            story.later(Setup.CLOSING_SECONDS + 1);
            story.path().objects().startExpiry();
            passAll(story);
            assertThat(story.path().tables().flowCount()).isEqualTo(1);
            assertThat(story.flow(CLIENT, VIP, TCP)).isPresent();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void paused_expiry_removes_nothing_until_it_is_resumed(Family family) {
        run(family, story -> {
            story.handshake();
            story.later(Setup.TCP_MEMORY_SECONDS + 1);
            rest(story, NodeAbi.EXPIRY_PAUSE_SECONDS);
            story.path().objects().startExpiry();
            long slices = slices(story);
            await(story, () -> slices(story) > slices + 2);
            assertThat(story.path().tables().flowCount()).isEqualTo(1);
            rest(story, 0);
            await(story, () -> story.path().tables().flowCount() == 0);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_flow_expiry_timer_cannot_be_paused_for_more_than_a_minute(Family family) {
        run(family, story -> {
            story.handshake();
            story.later(Setup.TCP_MEMORY_SECONDS + 1);
            rest(story, NodeAbi.EXPIRY_PAUSE_SECONDS + 10);
            story.path().objects().startExpiry();
            await(story, () -> story.path().tables().flowCount() == 0);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_expires_early_after_a_client_rst_if_the_flow_table_is_nearly_full(Family family) {
        run(family, story -> {
            story.node(setup -> setup.withHighWatermark(2));
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, RST));
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            story.later(Setup.CLOSING_SECONDS + 1);
            story.path().objects().startExpiry();
            await(story, () -> story.path().tables().flowCount() == 1);
            assertThat(story.flow(OTHER_CLIENT, VIP, TCP)).isPresent();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void udp_flows_do_not_push_tcp_connections_out_of_a_nearly_full_table(Family family) {
        run(family, story -> {
            story.node(setup -> setup.withHighWatermark(3));
            story.exchange();
            story.handshake();
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            story.asks(story.tcp(CLIENT, VIP, RST)); // the flow must survive this RST, which could be forged
            story.later(Setup.CLOSING_SECONDS + 1);
            story.path().objects().startExpiry();
            await(
                    story,
                    () -> story.flow(CLIENT, VIP, TCP)
                            .filter(flow -> flow.state() == State.SILENT)
                            .isPresent());
            passAll(story);
            assertThat(story.flow(CLIENT, VIP, TCP)).isPresent();
            assertThat(story.path().tables().flowCount()).isEqualTo(3);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void incomplete_handshakes_count_as_failures_of_their_target(Family family) {
        run(family, story -> {
            Packet syn = story.syn(CLIENT, VIP);
            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
            story.asks(story.udp(OTHER_CLIENT, VIP)); // an unanswered datagram must not count as a failure
            story.later(Setup.UDP_SECONDS + 1);
            Packet young = story.syn(OTHER_CLIENT, VIP);
            story.client(young).counting(Count.SYNS).sent(story.forwarded(young));
            Counters before = story.path().counters();
            story.path().objects().startExpiry();
            await(story, () -> !story.path().counters().since(before).targets().isEmpty());
            passAll(story); // another expiry scan must not count the timed-out handshake again
            assertThat(story.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.HANDSHAKE_TIMEOUTS, 1L)));
            assertThat(story.halfOpen(OTHER_CLIENT, VIP, TCP)).isPresent();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_syn_ack_on_the_wrong_interface_does_not_count_as_a_handshake_timeout(Family family) {
        run(family, story -> {
            HandshakeRows.unproven(story);
            story.later(Setup.SYN_SECONDS + 1);
            Packet syn = story.syn(OTHER_CLIENT, VIP);
            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
            story.later(Setup.SYN_SECONDS + 1);
            Counters before = story.path().counters();
            story.path().objects().startExpiry();
            await(story, () -> !story.path().counters().since(before).targets().isEmpty());
            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isPresent();
            story.later(Setup.ESTABLISHED_SECONDS + 1);
            passAll(story);
            assertThat(story.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.HANDSHAKE_TIMEOUTS, 1L)));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void flows_are_counted_per_proxy_and_target_until_they_end(Family family) {
        run(family, story -> {
            int target = Setup.index(TARGET, family);
            story.node(setup -> setup.with(Setup.vip(OTHER_VIP, family, Setup.OTHER_PROXY, Setup.GROUP)));
            story.handshake();
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            Packet datagram = story.udp(CLIENT, OTHER_VIP);
            story.asks(datagram);
            story.later(1.1);
            story.client(datagram).confirming(TARGET, Setup.OTHER_PROXY).sent(story.forwarded(datagram));
            assertThat(story.path().active(Setup.PROXY, target)).isEqualTo(2);
            assertThat(story.path().active(Setup.OTHER_PROXY, target)).isEqualTo(1);
            story.answers(story.tcp(TARGET, CLIENT, RST));
            Packet syn = story.syn(CLIENT, VIP); // reuses the port of the flow that the target has just reset
            story.client(syn).ending(TARGET).counting(Count.SYNS).sent(story.forwarded(syn));
            assertThat(story.path().active(Setup.PROXY, target)).isEqualTo(1);
            story.later(Setup.TCP_MEMORY_SECONDS + 1);
            story.path().objects().startExpiry();
            await(story, () -> story.path().tables().flowCount() == 0);
            assertThat(story.path().active(Setup.PROXY, target)).isZero();
            assertThat(story.path().active(Setup.OTHER_PROXY, target)).isZero();
        });
    }
}
