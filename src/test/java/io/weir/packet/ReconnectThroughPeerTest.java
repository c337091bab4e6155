// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PeerFlows.PEER;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.testing.KernelTest;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A connection closes on this node, and the client reconnects from the same port through a peer. When the traffic
 * returns to this node, the closed connection's flow must not capture the new connection's packets.
 */
@KernelTest
class ReconnectThroughPeerTest extends ReplicasFixture {

    @ParameterizedTest
    @EnumSource(Family.class)
    void in_nat_the_new_connection_reaches_its_own_target(Family family) {
        run(family, script -> {
            openAndClose(script);
            script.configure(Setup::withEvents);
            script.advanceTime(1);

            report(script, flow(script, CLIENT, VIP, OTHER_TARGET), Duration.ZERO);

            Packet data = script.tcp(CLIENT, VIP, ACK);
            script.fromClient(data).promoting(OTHER_TARGET).sent(script.forwarded(data, OTHER_TARGET));
            assertThat(events(script)).containsExactly("closed at 0 s", "opened, promoted at 0 s");
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void in_nat_a_new_connection_to_the_same_target_counts_as_open(Family family) {
        run(family, script -> {
            openAndClose(script);
            script.advanceTime(1);

            report(script, flow(script, CLIENT, VIP, TARGET), Duration.ZERO);

            Packet data = script.tcp(CLIENT, VIP, ACK);
            script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
            assertThat(localState(script)).isEqualTo(State.ESTABLISHED);
        });
    }

    /** Replies in NAT do not contain the VIP, so they match both connections. */
    @ParameterizedTest
    @CsvSource({"V4, false", "V6, false", "V4, true", "V6, true"})
    void in_nat_the_replies_of_a_new_connection_to_another_vip_come_from_that_vip(Family family, boolean clientResets) {
        run(family, script -> {
            script.handshake();
            if (clientResets) {
                script.sendRequest(script.tcp(CLIENT, VIP, RST));
            } else {
                close(script);
            }
            script.advanceTime(1);

            report(script, flow(script, CLIENT, OTHER_VIP, TARGET), Duration.ZERO);

            Packet greeting = script.tcp(TARGET, CLIENT, ACK);
            assertThat(script.path()
                            .process(Hook.XDP, Side.SERVERS, greeting.frame(), 0)
                            .frame())
                    .isEqualTo(script.returned(greeting, OTHER_VIP, CLIENT).frame());
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void in_full_nat_a_late_report_restores_the_source_port_of_the_new_connection(Family family) {
        run(family, script -> {
            script.setModes(FullNatRows.FULL_NAT);
            SnatConnection closed = SnatConnection.defaults(script).connect();
            closed.sendRequest(closed.request(FIN | ACK));
            closed.sendReply(closed.reply(FIN | ACK));
            SnatConnection reopened = closed.withSource(VIP, Modes.FIRST_PORT + 1);
            // The nodes are partitioned, so a packet of the new connection arrives before the peer's report.
            script.advanceTime(3);
            closed.sendRequest(closed.request(ACK));

            report(script, reopened.toReplica(), Duration.ofSeconds(2));

            script.fromClient(reopened.request(ACK)).promoting(TARGET).sent(reopened.forwarded(reopened.request(ACK)));
            reopened.exchangeData();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void in_direct_server_return_a_new_connection_to_the_same_target_does_not_inherit_the_old_fin(Family family) {
        run(family, script -> {
            FlowRecord flow = DsrVariant.ALL.getFirst().applyTo(flow(script, CLIENT, VIP, TARGET), TARGET);
            report(script, flow, Duration.ZERO);
            sendFromClient(script, FIN | ACK);
            script.configure(Setup::withEvents);
            script.advanceTime(1);

            report(script, flow, Duration.ZERO);

            sendFromClient(script, ACK);
            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow())
                    .returns(State.ESTABLISHED, Tables.Flow::state)
                    .returns(0, Tables.Flow::flags);
            assertThat(events(script)).containsExactly("closed at 0 s", "opened, promoted at 0 s");
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_report_of_the_same_or_an_older_connection_does_not_end_the_closing_flow(Family family) {
        run(family, script -> {
            script.handshake();
            script.advanceTime(3);
            close(script);

            report(script, flow(script, CLIENT, VIP, TARGET), Duration.ofSeconds(2));
            assertThat(localState(script)).isEqualTo(State.CLOSING);
            report(script, flow(script, CLIENT, VIP, OTHER_TARGET), Duration.ofSeconds(4));
            assertThat(localState(script)).isEqualTo(State.CLOSING);
            report(script, flow(script, CLIENT, OTHER_VIP, TARGET), Duration.ofSeconds(4));
            assertThat(localState(script)).isEqualTo(State.CLOSING);

            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
        });
    }

    private static void openAndClose(PacketScript script) {
        script.handshake();
        close(script);
    }

    private static void close(PacketScript script) {
        script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
        script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
    }

    private static void sendFromClient(PacketScript script, int flags) {
        script.path()
                .process(Hook.XDP, Side.CLIENTS, script.tcp(CLIENT, VIP, flags).frame(), 0);
    }

    private static void report(PacketScript script, FlowRecord flow, Duration age) {
        assertThat(script.path()
                        .replicas()
                        .put(PEER, List.of(PeerFlows.withAge(flow, age)))
                        .stored())
                .isEqualTo(1);
    }

    private static State localState(PacketScript script) {
        return script.flow(CLIENT, VIP, TCP).orElseThrow().state();
    }
}
