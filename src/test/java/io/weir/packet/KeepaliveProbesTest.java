// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.flow.CloseFlags.RESET;
import static io.weir.flow.CloseFlags.TARGET_FIN;
import static io.weir.packet.PeerFlows.PEER;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.lab.Await;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests when a node probes a connection, to find out whether the connection has closed while a peer forwarded it. */
@KernelTest
class KeepaliveProbesTest extends ReplicatingNodeTest {

    @Test
    void an_idle_flow_gets_three_keepalive_probes_after_a_takeover() {
        runReplicating(Family.V4, script -> {
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            receivePeerReport(script, peerFlow(script), 0);
            script.path().replicas().claim(PEER, _ -> true);
            assertThat(probesAfterIdle(script)).isEqualTo(3);
            assertThat(probesAfterIdle(script)).isZero();
            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
            assertThat(probesAfterIdle(script)).isEqualTo(3);
        });
    }

    /** The peer has not seen the client's FIN or RST, so its replica wrongly shows the connection as open. */
    @ParameterizedTest
    @EnumSource(Family.class)
    void a_flow_gets_keepalive_probes_if_its_fin_arrives_before_its_replica(Family family) {
        for (int closeFlags : new int[] {RST, FIN | ACK}) {
            runReplicating(family, script -> {
                script.path()
                        .process(
                                Hook.XDP,
                                Side.CLIENTS,
                                script.tcp(CLIENT, VIP, closeFlags).frame(),
                                0);
                receivePeerReport(script, peerFlow(script), 0);
                assertThat(script.path().replicas().size()).isZero();
                assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                assertThat(probesAfterIdle(script)).isEqualTo(3);
            });
        }
    }

    /** The client's FIN may have gone through a peer that died before it replicated the connection. */
    @Test
    void a_connection_that_was_picked_up_mid_stream_gets_keepalive_probes_after_a_fin() {
        runReplicating(Family.V4, script -> {
            script.path()
                    .process(
                            Hook.XDP, Side.CLIENTS, script.tcp(CLIENT, VIP, ACK).frame(), 0);
            for (int flags : new int[] {ACK, FIN | ACK}) {
                script.path()
                        .process(
                                Hook.XDP,
                                Side.SERVERS,
                                script.tcp(TARGET, CLIENT, flags).frame(),
                                0);
            }
            assertFlow(script, State.ESTABLISHED, TARGET_FIN);
            assertThat(probesAfterIdle(script)).isEqualTo(3);
        });
    }

    @Test
    void keepalive_probes_stop_after_a_reply_or_a_reset() {
        runReplicating(Family.V4, script -> {
            receivePeerReport(script, peerFlow(script), 0);
            receivePeerReport(script, PeerFlows.flow(script.family(), OTHER_CLIENT, VIP, TARGET, TCP), RESET);
            script.path().replicas().claim(PEER, _ -> true);
            script.advanceTime(2);
            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
            assertThat(probesAfterIdle(script)).isZero();
        });
    }

    /** The first probes are answered even if the connection has closed, as long as both ends are in TIME-WAIT. */
    @Test
    void an_idle_flow_gets_one_more_series_of_probes_after_time_wait() {
        runReplicating(Family.V4, script -> {
            takeOverAndAnswerProbes(script);
            script.advanceTime(55);
            assertThat(probesAfterIdle(script)).isZero();
            script.advanceTime(7);
            assertThat(probesAfterIdle(script)).isEqualTo(3);

            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
            script.advanceTime(100);
            assertThat(probesAfterIdle(script)).isZero();
        });
    }

    /** The connection may have closed on a peer moments ago, however long it has been idle on this node. */
    @Test
    void the_second_series_of_probes_waits_for_time_wait_even_after_a_long_idle_time() {
        runReplicating(Family.V4, script -> {
            script.handshake();
            script.advanceTime(100);
            requestProbes(script, 0);
            assertThat(probesAfterIdle(script)).isEqualTo(3);
            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
            assertThat(probesAfterIdle(script)).isZero();

            script.advanceTime(70);

            assertThat(probesAfterIdle(script)).isEqualTo(3);
        });
    }

    @Test
    void no_later_probe_postpones_an_idle_reset() {
        runReplicating(Family.V4, script -> {
            script.setPooling(IdleResetTest.resetOnIdle(200));
            takeOverAndAnswerProbes(script);
            script.advanceTime(100);
            assertThat(probesAfterIdle(script)).isZero();
        });
    }

    @Test
    void a_flow_opened_on_this_node_gets_keepalive_probes_only_if_user_space_requests_them() {
        runReplicating(Family.V4, script -> {
            script.handshake();
            assertThat(probesAfterIdle(script)).isZero();
            requestProbes(script, 0);
            assertThat(probesAfterIdle(script)).isEqualTo(3);
        });
    }

    @Test
    void keepalive_probes_stop_after_a_reply_in_the_fast_path() {
        runReplicating(Family.V4, script -> {
            receivePeerReport(script, peerFlow(script), 0);
            script.path().replicas().claim(PEER, _ -> true);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK)); // the first packet after a takeover needs the slow path
            script.advanceTime(2);

            FastPathRows.assertFast(script, () -> script.sendReply(script.tcp(TARGET, CLIENT, ACK)));

            assertThat(probesAfterIdle(script)).isZero();
        });
    }

    @Test
    void a_flow_that_began_after_the_failover_gets_no_keepalive_probes() {
        runReplicating(Family.V4, script -> {
            script.handshake();
            script.advanceTime(100);
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            requestProbes(script, 50);
            assertThat(probesAfterIdle(script))
                    .as("the probes of the older flow")
                    .isEqualTo(3);
        });
    }

    @Test
    void a_second_request_for_keepalive_probes_does_not_narrow_the_first() {
        runReplicating(Family.V4, script -> {
            script.handshake();
            script.advanceTime(5);
            requestProbes(script, 0);
            requestProbes(script, 50);
            assertThat(probesAfterIdle(script)).isEqualTo(3);
        });
    }

    private static void takeOverAndAnswerProbes(PacketScript script) {
        receivePeerReport(script, peerFlow(script), 0);
        script.path().replicas().claim(PEER, _ -> true);
        assertThat(probesAfterIdle(script)).isEqualTo(3);
        script.sendReply(script.tcp(TARGET, CLIENT, ACK));
    }

    private static void requestProbes(PacketScript script, int minAgeSeconds) {
        script.path().tables().sendCommand(script.key(CLIENT, VIP, TCP), command -> {
            FlowCommandAbi.FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_PROBE_ALL);
            FlowCommandAbi.FlowOrder.AGE.set(command, (long) minAgeSeconds * Setup.HZ);
        });
    }

    /**
     * Leaves all flows idle for five seconds, and runs the expiry timer. Returns the number of TCP probes that the
     * timer requested.
     */
    private static int probesAfterIdle(PacketScript script) {
        script.advanceTime(5);
        script.path().objects().startExpiry();
        long before = expiryRounds(script);
        Await.until("expiry has passed all flows", () -> expiryRounds(script) > before + 5);
        return flagsOfEvents(script, NodeAbi.EVENT_PROBE_DUE).size();
    }

    private static long expiryRounds(PacketScript script) {
        try (Arena arena = Arena.ofConfined()) {
            return NodeAbi.Expiry.ROUNDS.get(script.path().tables().expiryState(arena));
        }
    }
}
