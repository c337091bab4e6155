// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.ClosingRows.FIN_CLIENT;
import static io.weir.packet.ClosingRows.FIN_TARGET;
import static io.weir.packet.ClosingRows.ackOfClientFin;
import static io.weir.packet.FastPathRows.assertFast;
import static io.weir.packet.FlowRows.assertStates;
import static io.weir.packet.PacketScript.CLIENT_ISN;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.packet.Counters.Count;
import io.weir.packet.ProxyProtocolRows.ProxiedConnection;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;
import java.util.stream.Stream;

/** Test cases for a client that reconnects from the same port, while the record of its last connection still exists. */
final class FastReconnectRows {

    /** More than the two positions in a bucket that a new flow prefers. */
    private static final int RECONNECTS = 4;

    private FastReconnectRows() {}

    static List<Row> all() {
        return Stream.concat(fast(), slow()).map(Row::withCachedNextHop).toList();
    }

    private static Stream<Row> fast() {
        return Stream.of(
                Row.of("connections from the port of a closed connection take the fast path in NAT", script -> {
                    ClosingRows.openAndClose(script);
                    for (int i = 0; i < RECONNECTS; i++) {
                        assertFast(script, () -> {
                            reconnect(script);
                            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                            script.sendReply(ackOfClientFin(script, FIN | ACK));
                        });
                    }
                }),
                Row.of("connections from the port of a closed connection take the fast path in full NAT", script -> {
                    script.setModes(FullNatRows.FULL_NAT);
                    SnatConnection connection = SnatConnection.defaults(script).connect();
                    for (int i = 0; i < RECONNECTS; i++) {
                        connection.sendRequest(connection.request(FIN | ACK));
                        connection.sendReply(connection.reply(ackOfClientFin(script, FIN | ACK)));
                        assertFast(script, () -> {
                            script.fromClient(connection.syn())
                                    .ending(TARGET)
                                    .counting(Count.SYNS)
                                    .sent(connection.forwarded(connection.syn()));
                            connection.completeHandshake().exchangeData();
                        });
                    }
                }),
                Row.of(
                        "a client whose closed flow has lost its NAT source port reconnects in the fast path",
                        script -> {
                            script.setModes(FullNatRows.FULL_NAT);
                            SnatConnection connection =
                                    SnatConnection.defaults(script).connect();
                            connection.sendRequest(connection.request(FIN | ACK));
                            connection.sendReply(connection.reply(ackOfClientFin(script, FIN | ACK)));
                            script.advanceTime(0.5);
                            SnatConnection other = connection.withClient(Role.OTHER_CLIENT);
                            script.fromClient(other.syn())
                                    .ending(TARGET)
                                    .counting(Count.SYNS)
                                    .sent(other.forwarded(other.syn()));

                            script.setModes(Modes.NONE);

                            assertFast(script, script::handshake);
                        }),
                Row.of("a connection from the port of a closed connection gets its PROXY header in XDP", script -> {
                    ClosingRows.openAndClose(script);
                    ProxiedConnection proxied = ProxiedConnection.v2(script);
                    Packet shifted = proxied.request(
                            Transport.SYN,
                            CLIENT_ISN - proxied.header().length,
                            ProxyProtocolRows.EMPTY,
                            ProxyProtocolRows.EMPTY);
                    assertFast(script, () -> {
                        proxied.syn(CLIENT_ISN).ending(TARGET).sent(script.forwarded(shifted));
                        proxied.sendSynAck();
                        proxied.expectHeader(ACK, ProxyProtocolRows.EMPTY).acknowledgeHeader();
                    });
                }),
                Row.of("a connection from the port of a closed connection takes one token of a rate limit", script -> {
                            script.configure(setup ->
                                    setup.withLimits(RateLimits.ofSources(new Rate(1, 2, Rate.Count.ATTEMPTS))));
                            ClosingRows.openAndClose(script);
                            assertFast(script, () -> reconnect(script));
                            script.fromClient(script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), 5000))
                                    .dropped(Reason.SOURCE_LIMITED);
                        })
                        .counting(Reason.SOURCE_LIMITED));
    }

    private static Stream<Row> slow() {
        return Stream.of(
                Row.of("a SYN does not end a flow whose FINs the target has not acknowledged", script -> {
                    script.handshake();
                    script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                    script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK, 7, 7));

                    script.sendRequest(script.syn(CLIENT, VIP));

                    assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                }),
                Row.of(
                        "during an upgrade, the record that a reconnecting client has replaced stays visible",
                        script -> {
                            ClosingRows.openAndClose(script);
                            ExpiryTimer.pauseExpiry(script, 30);
                            try {
                                sendReplacingSyn(script);

                                assertThat(script.flow(CLIENT, VIP, TCP)
                                                .orElseThrow()
                                                .state())
                                        .isEqualTo(State.REPLACED);
                            } finally {
                                ExpiryTimer.pauseExpiry(script, -1);
                            }
                        }));
    }

    private static void sendReplacingSyn(PacketScript script) {
        Packet syn = script.syn(CLIENT, VIP);
        script.fromClient(syn).ending(TARGET).counting(Count.SYNS).sent(script.forwarded(syn));
    }

    /** Repeats the default handshake after {@link ClosingRows#openAndClose}. */
    static void reconnect(PacketScript script) {
        sendReplacingSyn(script);
        script.sendReply(script.synAck(TARGET, CLIENT));
        Packet ack = script.tcp(CLIENT, VIP, ACK);
        script.fromClient(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(script.forwarded(ack));
    }
}
