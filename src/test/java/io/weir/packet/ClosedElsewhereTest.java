// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.flow.CloseFlags.CLIENT_FIN;
import static io.weir.flow.CloseFlags.CLOSED_BY_TARGET;
import static io.weir.flow.CloseFlags.RESET;
import static io.weir.flow.CloseFlags.TARGET_FIN;
import static io.weir.packet.PeerFlows.PEER;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.NodeAbi;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how a node learns from a peer's reports that a connection was closed or deleted. */
@KernelTest
class ClosedElsewhereTest extends ReplicatingNodeTest {

    @Test
    void each_change_of_the_fin_and_rst_flags_is_reported_to_peers_once() {
        runReplicating(Family.V4, script -> {
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, RST));
            script.advanceTime(2);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
            script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
            assertThat(flagsOfEvents(script, NodeAbi.EVENT_CLOSE_FLAGS))
                    .containsExactly(RESET, 0, CLIENT_FIN, CLIENT_FIN | TARGET_FIN);
        });
    }

    @Test
    void a_connection_adopted_from_a_dead_peer_keeps_its_last_reported_tcp_state() {
        record Case(int flags, State state) {}
        for (Case reported : List.of(
                new Case(CLIENT_FIN, State.ESTABLISHED),
                new Case(RESET, State.ESTABLISHED),
                new Case(CLIENT_FIN | TARGET_FIN, State.CLOSING),
                new Case(TARGET_FIN | RESET, State.CLOSING),
                new Case(RESET | CLOSED_BY_TARGET, State.CLOSING))) {
            runReplicating(Family.V4, script -> {
                receivePeerReport(script, peerFlow(script), 0);
                receivePeerReport(script, peerFlow(script), reported.flags());
                assertThat(script.path().replicas().claim(PEER, _ -> true)).isEqualTo(1);
                assertFlow(script, reported.state(), reported.flags());
                assertThat(flagsOfEvents(script, NodeAbi.EVENT_CLOSE_FLAGS)).containsExactly(reported.flags());
            });
        }
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_connection_closes_even_if_its_two_fins_pass_through_different_nodes(Family family) {
        runReplicating(family, script -> {
            receivePeerReport(script, peerFlow(script), TARGET_FIN);
            Packet fin = script.tcp(CLIENT, VIP, FIN | ACK);
            script.path().process(Hook.XDP, Side.CLIENTS, fin.frame(), 0);
            assertFlow(script, State.CLOSING, CLIENT_FIN | TARGET_FIN);
        });
        runReplicating(family, script -> {
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
            // The peer reports a FIN for a different connection, which began 100 s earlier on the same ports. That FIN
            // must not close the current connection.
            receivePeerReport(script, peerFlow(script), TARGET_FIN);
            assertFlow(script, State.ESTABLISHED, CLIENT_FIN);
            receivePeerReport(script, PeerFlows.withAge(peerFlow(script), Duration.ZERO), TARGET_FIN);
            assertFlow(script, State.CLOSING, CLIENT_FIN | TARGET_FIN);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_client_gets_an_rst_after_a_peer_deletes_the_connection(Family family) {
        // Test both cases: the peer still owns the connection, or this node has just taken it over.
        for (boolean isPromoted : new boolean[] {false, true}) {
            runReplicating(family, script -> {
                Packet data = script.tcp(CLIENT, VIP, ACK);
                receivePeerReport(script, peerFlow(script), 0);
                if (isPromoted) {
                    script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
                }
                script.path()
                        .replicas()
                        .remove(PEER, List.of(peerFlow(script).withCloseFlags(new CloseFlags(CloseFlags.DELETED))));
                assertThat(script.path().replicas().size()).isZero();
                assertThat(script.path().tables().flowCount()).isEqualTo(1);
                script.path().invalidateCounters();
                script.path().disableChecksumOffload(true);
                script.fromClient(data).replied(Reason.ENDED, SnatConnection.reset(data));
            });
        }
    }

    @Test
    void a_stale_report_from_a_peer_does_not_reopen_a_closed_dsr_flow() {
        for (int closeFlags : new int[] {FIN | ACK, RST}) {
            runReplicating(Family.V4, script -> {
                takeOverDsrFlow(script);
                script.path()
                        .process(
                                Hook.XDP,
                                Side.CLIENTS,
                                script.tcp(CLIENT, VIP, closeFlags).frame(),
                                0);
                script.advanceTime(10);

                receivePeerReport(script, dsrFlow(script, PeerFlows.AGE.plusSeconds(8)), 0);
                assertFlow(script, State.ESTABLISHED, closeFlags == RST ? RESET : CLIENT_FIN | TARGET_FIN);
                assertThat(script.path().replicas().size()).isZero();

                receivePeerReport(
                        script, dsrFlow(script, Duration.ofSeconds(1)), 0); // a new connection from the same port
                assertThat(script.path().replicas().size()).isEqualTo(1);
            });
        }
    }

    @Test
    void a_peer_can_report_the_close_of_a_dsr_flow_after_a_failover() {
        runReplicating(Family.V4, script -> {
            takeOverDsrFlow(script);

            // Weir must ignore this report. It describes a different connection, which began 60 s earlier on the same
            // ports.
            receivePeerReport(script, dsrFlow(script, PeerFlows.AGE.plusSeconds(60)), CLIENT_FIN | TARGET_FIN);
            assertFlow(script, State.ESTABLISHED, 0);

            // Weir must accept this report. The start times differ by only 3 s, which replication delay can explain.
            receivePeerReport(script, dsrFlow(script, PeerFlows.AGE.plusSeconds(3)), CLIENT_FIN | TARGET_FIN);
            assertFlow(script, State.ESTABLISHED, CLIENT_FIN | TARGET_FIN);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_full_nat_flow_closes_when_a_peer_reports_the_last_fin(Family family) {
        // This node takes the flow over after the client's FIN. Then the peer reports the target's FIN.
        runReplicating(family, script -> {
            FlowRecord flow = takeOverFullNatFlow(script, CLIENT_FIN);

            receivePeerReport(script, PeerFlows.withAge(flow, PeerFlows.AGE.plusSeconds(3)), TARGET_FIN);

            assertFlow(script, State.CLOSING, CLIENT_FIN | TARGET_FIN);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_closing_flow_ignores_outdated_updates_from_peers(Family family) {
        runReplicating(family, script -> {
            FlowRecord flow = takeOverFullNatFlow(script, CLIENT_FIN | TARGET_FIN);

            receivePeerReport(script, flow, CLIENT_FIN);
            assertFlow(script, State.CLOSING, CLIENT_FIN | TARGET_FIN);
            assertThat(script.path().replicas().size()).isZero();

            receivePeerReport(
                    script, PeerFlows.withAge(flow, Duration.ZERO), 0); // a new connection with the same ports
            assertThat(script.path().replicas().size()).isEqualTo(1);
        });
    }

    private static FlowRecord takeOverFullNatFlow(PacketScript script, int flags) {
        script.setModes(Modes.of(Flag.FULL_NAT));
        FlowRecord flow = SnatConnection.defaults(script)
                .withSource(VIP, Modes.FIRST_PORT)
                .toReplica();
        receivePeerReport(script, flow, flags);
        assertThat(script.path().replicas().claim(PEER, _ -> true)).isEqualTo(1);
        return flow;
    }

    private static void takeOverDsrFlow(PacketScript script) {
        receivePeerReport(script, dsrFlow(script, PeerFlows.AGE), 0);
        assertThat(script.path().replicas().claim(PEER, _ -> true)).isEqualTo(1);
    }

    private static FlowRecord dsrFlow(PacketScript script, Duration age) {
        return DsrVariant.ALL.getFirst().applyTo(PeerFlows.withAge(peerFlow(script), age), TARGET);
    }
}
