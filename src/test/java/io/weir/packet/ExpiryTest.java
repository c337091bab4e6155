package io.weir.packet;

import static io.weir.packet.ExpiryTimer.await;
import static io.weir.packet.ExpiryTimer.awaitFullScan;
import static io.weir.packet.ExpiryTimer.expiredCount;
import static io.weir.packet.ExpiryTimer.pauseExpiry;
import static io.weir.packet.ExpiryTimer.sliceCount;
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
class ExpiryTest extends PacketNamespaceTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_expired_flow_is_removed_in_both_directions(Family family) {
        run(family, script -> {
            script.configure(Setup::withTotals);
            script.handshake();
            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
            script.advanceTime(Setup.TCP_RETENTION_SECONDS + 1);
            Counters before = script.path().counters();
            script.path().objects().startExpiry();
            await(script, () -> script.path().tables().flowCount() == 0);
            Tables tables = script.path().tables().read();
            assertThat(tables.flows()).isEmpty();
            assertThat(tables.totals()).isEmpty();
            assertThat(script.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.ACTIVE, -1L)));
            assertThat(expiredCount(script)).isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_record_that_a_reconnecting_client_has_replaced_is_freed(Family family) {
        run(family, script -> {
            script.keepNextHopCached();
            ClosingRows.openAndClose(script);
            FastPathRows.assertFast(script, () -> FastReconnectRows.reconnect(script));
            assertThat(script.path().tables().flowCount()).isEqualTo(2);

            script.path().objects().startExpiry();
            awaitFullScan(script);

            assertThat(script.path().tables().flowCount()).isEqualTo(1);
            FlowRows.assertStates(script, State.ESTABLISHED, 0);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_does_not_expire_while_one_side_sends(Family family) {
        run(family, script -> {
            script.handshake();
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            script.advanceTime(Setup.TCP_RETENTION_SECONDS + 1);
            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
            script.path().objects().startExpiry();
            awaitFullScan(script);
            assertThat(script.path().tables().flowCount()).isEqualTo(1);
            assertThat(script.flow(CLIENT, VIP, TCP)).isPresent();
            assertThat(script.flow(TARGET, CLIENT, TCP)).isPresent();
            assertThat(script.flow(OTHER_CLIENT, VIP, TCP)).isEmpty();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_packet_from_the_target_reactivates_a_flow_after_its_idle_timeout(Family family) {
        run(family, script -> {
            script.handshake();
            script.advanceTime(Setup.ESTABLISHED_SECONDS + 1);
            int target = Setup.index(TARGET, family);
            script.path().objects().startExpiry();
            await(script, () -> script.path().activeFlows(Setup.PROXY, target) == 0);
            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.SILENT);
            assertThat(script.path().tables().flowCount()).isEqualTo(1);
            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isEqualTo(1);
            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.ESTABLISHED);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
        });
    }

    @Test
    void late_packets_of_a_closed_dsr_connection_still_reach_the_same_target() {
        run(Family.V4, script -> {
            script.setModes(Modes.of(Flag.DSR));
            Stream.of(script.syn(CLIENT, VIP), script.tcp(CLIENT, VIP, ACK), script.tcp(CLIENT, VIP, FIN | ACK))
                    .forEach(packet -> script.path().process(Hook.XDP, Side.CLIENTS, packet.frame(), 0));
            int target = Setup.index(TARGET, Family.V4);
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isEqualTo(1);
            script.advanceTime(Setup.CLOSING_SECONDS + 1);
            script.path().objects().startExpiry();
            await(script, () -> script.path().activeFlows(Setup.PROXY, target) == 0);
            awaitFullScan(script);

            script.setTargets(OTHER_TARGET);
            Packet lateAck = script.tcp(CLIENT, VIP, ACK);
            assertThat(script.path()
                            .process(Hook.XDP, Side.CLIENTS, lateAck.frame(), 0)
                            .frame())
                    .isEqualTo(lateAck.routed(TARGET.side(), TARGET).frame());
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_udp_client_gets_a_new_flow_to_the_same_target_after_the_idle_timeout(Family family) {
        run(family, script -> {
            script.configure(setup -> setup.withTotals().withEvents());
            script.establishUdp();
            script.advanceTime(Setup.UDP_SECONDS + 1);
            int target = Setup.index(TARGET, family);
            script.path().objects().startExpiry();
            await(script, () -> script.path().tables().read().totals().isEmpty());
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isZero();
            assertThat(script.flow(CLIENT, VIP, UDP).orElseThrow().state()).isEqualTo(State.SILENT);
            script.setTargets(OTHER_TARGET);
            Packet datagram = script.udp(CLIENT, VIP);
            script.path().process(Hook.XDP, Side.CLIENTS, datagram.frame(), 0);
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isEqualTo(1);
            assertThat(script.flow(CLIENT, VIP, UDP).orElseThrow().state()).isEqualTo(State.ESTABLISHED);
            assertThat(script.path().counters().targets().get(target).get(Count.CONNECTIONS))
                    .isEqualTo(2);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_rst_from_the_target_closes_an_idle_flow(Family family) {
        run(family, script -> {
            script.handshake();
            script.advanceTime(Setup.ESTABLISHED_SECONDS + 1);
            int target = Setup.index(TARGET, family);
            script.path().objects().startExpiry();
            await(script, () -> script.path().activeFlows(Setup.PROXY, target) == 0);
            script.sendReply(script.tcp(TARGET, CLIENT, RST));
            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.CLOSING);
            script.advanceTime(Setup.CLOSING_SECONDS + 1);
            await(script, () -> script.path().tables().flowCount() == 0);
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_becomes_inactive_soon_after_a_client_rst(Family family) {
        run(family, script -> {
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, RST));
            script.advanceTime(Setup.CLOSING_SECONDS + 1);
            script.path().objects().startExpiry();
            await(script, () -> script.path().activeFlows(Setup.PROXY, Setup.index(TARGET, family)) == 0);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK)); // the client continues, as if the RST had been forged
            assertThat(script.path().activeFlows(Setup.PROXY, Setup.index(TARGET, family)))
                    .isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void flows_past_their_idle_timeout_are_evicted_when_the_table_fills(Family family) {
        run(family, script -> {
            script.handshake();
            script.advanceTime(Setup.ESTABLISHED_SECONDS + 1);
            script.path().objects().startExpiry();
            await(script, () -> script.path().activeFlows(Setup.PROXY, Setup.index(TARGET, family)) == 0);
            Packet syn = script.syn(OTHER_CLIENT, VIP);
            // Each assertion covers all counter changes since the previous packet. Here, ending(TARGET) accounts for
            // the flow that timed out above.
            script.fromClient(syn).ending(TARGET).counting(Count.SYNS).sent(script.forwarded(syn));
            Packet synAck = script.synAck(TARGET, OTHER_CLIENT);
            script.fromTarget(synAck).sent(script.returned(synAck, VIP, OTHER_CLIENT));
            Packet ack = script.tcp(OTHER_CLIENT, VIP, ACK);
            script.fromClient(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(script.forwarded(ack));
            assertThat(script.path().tables().flowCount()).isEqualTo(2);
            script.configure(setup -> setup.withHighWatermark(3));
            await(script, () -> script.path().tables().flowCount() == 1);
            assertThat(script.flow(OTHER_CLIENT, VIP, TCP)).isPresent();
            assertThat(script.path().activeFlows(Setup.PROXY, Setup.index(TARGET, family)))
                    .isEqualTo(1);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_rst_from_the_target_shortens_the_timeout(Family family) {
        // The target resets two flows. One flow then ends by timeout, and the other ends because its client reconnects
        // from the same port. Each flow must be counted as ended only once.
        run(family, script -> {
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            Packet reset = script.tcp(TARGET, OTHER_CLIENT, RST);
            script.advanceTime(2);
            script.fromTarget(reset).sent(script.returned(reset, VIP, OTHER_CLIENT));
            script.advanceTime(Setup.CLOSING_SECONDS + 1);
            script.handshake();
            script.fromTarget(script.tcp(TARGET, CLIENT, RST))
                    .counting(Count.EARLY_RESETS)
                    .sent(script.returned(script.tcp(TARGET, CLIENT, RST)));
            Packet syn = script.syn(CLIENT, VIP);
            script.fromClient(syn).ending(TARGET).counting(Count.SYNS).sent(script.forwarded(syn));
            Counters before = script.path().counters();
            script.path().objects().startExpiry();
            await(script, () -> script.path().tables().flowCount() == 0);
            assertThat(script.path().tables().read().flows()).isEmpty();
            assertThat(script.path().counters().since(before).targets())
                    .isEqualTo(Map.of(Setup.index(TARGET, family), Map.of(Count.ACTIVE, -1L)));
            assertThat(script.halfOpen(CLIENT, VIP, TCP).orElseThrow().state()).isEqualTo(State.SYN_SENT);
        });
    }

    /**
     * Timestamps are 32-bit jiffies, which wrap around after 49 days. A signed difference of two timestamps overflows
     * after about 25 days.
     */
    @ParameterizedTest
    @EnumSource(Family.class)
    void the_age_of_a_long_lived_connection_does_not_wrap_around(Family family) {
        run(family, script -> {
            script.handshake();
            script.path().objects().startExpiry();
            for (int i = 0; i < 4; i++) {
                // Pause the expiry timer. Otherwise the timer could mark the flow as idle just as the packet arrives,
                // and the counter of active flows would be wrong for a moment.
                pauseExpiry(script, NodeAbi.EXPIRY_PAUSE_SECONDS);
                script.advanceTime(Setup.TCP_RETENTION_SECONDS - 100);
                script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                pauseExpiry(script, 0);
                awaitFullScan(script);
            }
            // If the connection's age had overflowed, Weir would take it for new, and count this RST as a target
            // failure.
            script.sendReply(script.tcp(TARGET, CLIENT, RST));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_client_rst_does_not_shorten_the_timeout_of_its_flow(Family family) {
        run(family, script -> {
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, RST));
            script.advanceTime(Setup.ESTABLISHED_SECONDS - 20);
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            Packet reset = script.tcp(TARGET, OTHER_CLIENT, RST);
            script.fromTarget(reset).counting(Count.EARLY_RESETS).sent(script.returned(reset, VIP, OTHER_CLIENT));
            script.advanceTime(Setup.CLOSING_SECONDS + 1);
            script.path().objects().startExpiry();
            awaitFullScan(script);
            assertThat(script.path().tables().flowCount()).isEqualTo(1);
            assertThat(script.flow(CLIENT, VIP, TCP)).isPresent();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void no_flow_expires_while_expiry_is_paused(Family family) {
        run(family, script -> {
            script.handshake();
            script.advanceTime(Setup.TCP_RETENTION_SECONDS + 1);
            pauseExpiry(script, NodeAbi.EXPIRY_PAUSE_SECONDS);
            script.path().objects().startExpiry();
            long slices = sliceCount(script);
            await(script, () -> sliceCount(script) > slices + 2);
            assertThat(script.path().tables().flowCount()).isEqualTo(1);
            pauseExpiry(script, 0);
            await(script, () -> script.path().tables().flowCount() == 0);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_flow_expiry_timer_cannot_be_paused_for_more_than_a_minute(Family family) {
        run(family, script -> {
            script.handshake();
            script.advanceTime(Setup.TCP_RETENTION_SECONDS + 1);
            pauseExpiry(script, NodeAbi.EXPIRY_PAUSE_SECONDS + 10);
            script.path().objects().startExpiry();
            await(script, () -> script.path().tables().flowCount() == 0);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_client_rst_makes_a_flow_expire_early_in_a_nearly_full_table(Family family) {
        run(family, script -> {
            script.configure(setup -> setup.withHighWatermark(2));
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, RST));
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            script.advanceTime(Setup.CLOSING_SECONDS + 1);
            script.path().objects().startExpiry();
            await(script, () -> script.path().tables().flowCount() == 1);
            assertThat(script.flow(OTHER_CLIENT, VIP, TCP)).isPresent();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void udp_flows_do_not_push_tcp_connections_out_of_a_nearly_full_table(Family family) {
        run(family, script -> {
            script.configure(setup -> setup.withHighWatermark(3));
            script.establishUdp();
            script.handshake();
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            script.sendRequest(script.tcp(CLIENT, VIP, RST)); // the flow must survive this RST, which could be forged
            script.advanceTime(Setup.CLOSING_SECONDS + 1);
            script.path().objects().startExpiry();
            await(
                    script,
                    () -> script.flow(CLIENT, VIP, TCP)
                            .filter(flow -> flow.state() == State.SILENT)
                            .isPresent());
            awaitFullScan(script);
            assertThat(script.flow(CLIENT, VIP, TCP)).isPresent();
            assertThat(script.path().tables().flowCount()).isEqualTo(3);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void flows_are_counted_per_proxy_and_target_until_they_end(Family family) {
        run(family, script -> {
            int target = Setup.index(TARGET, family);
            script.configure(setup -> setup.with(Setup.vipListener(OTHER_VIP, family, Setup.OTHER_PROXY, Setup.GROUP)));
            script.handshake();
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            Packet datagram = script.udp(CLIENT, OTHER_VIP);
            script.sendRequest(datagram);
            script.advanceTime(1.1);
            script.fromClient(datagram).confirming(TARGET, Setup.OTHER_PROXY).sent(script.forwarded(datagram));
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isEqualTo(2);
            assertThat(script.path().activeFlows(Setup.OTHER_PROXY, target)).isEqualTo(1);
            script.sendReply(script.tcp(TARGET, CLIENT, RST));
            Packet syn = script.syn(CLIENT, VIP); // reuses the port of the flow that the target has just reset
            script.fromClient(syn).ending(TARGET).counting(Count.SYNS).sent(script.forwarded(syn));
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isEqualTo(1);
            script.advanceTime(Setup.TCP_RETENTION_SECONDS + 1);
            script.path().objects().startExpiry();
            await(script, () -> script.path().tables().flowCount() == 0);
            assertThat(script.path().activeFlows(Setup.PROXY, target)).isZero();
            assertThat(script.path().activeFlows(Setup.OTHER_PROXY, target)).isZero();
        });
    }
}
