// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Test cases for drains, retries and counts of a connection whose replies arrive on an unexpected interface. */
final class UnprovenReplyRows {

    private UnprovenReplyRows() {}

    static List<Row> all() {
        return Stream.of(inMode(false), inMode(true), natOnly(), retries())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> inMode(boolean isFullNat) {
        return List.of(
                row(isFullNat, "waits for an idle connection", connection -> {
                    connection.sendRequest(ACK);
                    assertDrainKeepsWaiting(connection.script());
                }),
                row(
                        isFullNat,
                        "stops waiting for a handshake that the client never completes",
                        connection -> assertDrainStopsWaiting(connection.script())),
                row(isFullNat, "stops waiting after the client's FIN and last ACK", connection -> {
                    connection.sendRequest(ACK);
                    connection.sendRequest(FIN | ACK);
                    connection.sendRequest(ACK);
                    assertDrainStopsWaiting(connection.script());
                }),
                row(isFullNat, "stops waiting after the target's RST", connection -> {
                    connection.sendRequest(ACK);
                    connection.sendUnproven(connection.script().tcp(TARGET, CLIENT, RST));
                    assertDrainStopsWaiting(connection.script());
                }),
                row(isFullNat, "waits while the target sends on a half-closed connection", connection -> {
                    connection.sendRequest(ACK);
                    connection.sendRequest(FIN | ACK);
                    connection.script().advanceTime(20);
                    connection.sendData();
                    assertDrainStopsWaiting(connection.script());
                }));
    }

    private static List<Row> natOnly() {
        return List.of(
                row(false, "waits for a new connection from the port of a closed one", connection -> {
                    PacketScript script = connection.script();
                    connection.sendRequest(ACK);
                    connection.sendRequest(FIN | ACK);
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    script.sendRequest(syn); // a retransmission is not counted
                    connection.sendUnproven(script.synAck(TARGET, CLIENT));
                    connection.sendRequest(ACK);
                    assertDrainKeepsWaiting(script);
                }),
                Row.of("with unproven replies, a drain waits for a picked-up connection", script -> {
                            pickUp(script);
                            assertDrainKeepsWaiting(script);
                        })
                        .counting(Reason.PICKED_UP, Reason.REPLY_UNPROVEN),
                Row.of("after an unproven SYN-ACK, an RST before the client's ACK counts as a refusal", script -> {
                            HandshakeRows.startUnverifiedHandshake(script);
                            Packet reset = script.tcp(TARGET, CLIENT, RST);
                            script.fromTarget(reset)
                                    .counting(Count.HANDSHAKE_RESETS)
                                    .sent(script.returned(reset));
                        })
                        .counting(Reason.REPLY_UNPROVEN),
                pickedUpAndClosed("FIN", FIN | ACK),
                pickedUpAndClosed("RST", RST));
    }

    private static List<Row> retries() {
        return List.of(
                withRetries("an ICMP error", script -> {
                    Packet data = script.tcp(CLIENT, VIP, ACK);
                    script.fromTarget(IcmpRows.portUnreachable(TARGET, CLIENT, data.withDestination(TARGET)))
                            .sent(IcmpRows.portUnreachable(VIP, CLIENT, data).routed(Side.CLIENTS, CLIENT));
                    new Connection(script, false).sendData();
                }),
                withRetries("an RST on the expected interface", script -> {
                    Packet reset = script.tcp(TARGET, CLIENT, RST);
                    script.fromTarget(reset).sent(script.returned(reset));
                }));
    }

    private static Row withRetries(String packet, Consumer<PacketScript> test) {
        String name = "after a handshake with an unproven SYN-ACK, " + packet + " does not count as a refusal";
        return Row.of(name, script -> {
                    RetryRows.sendFirstSyn(script, Pooling.NONE.withRetries(1));
                    Connection connection = new Connection(script, false);
                    connection.sendUnproven(script.synAck(TARGET, CLIENT));
                    connection.sendRequest(ACK);
                    test.accept(script);
                })
                .counting(Reason.REPLY_UNPROVEN);
    }

    private static Row pickedUpAndClosed(String name, int flags) {
        return Row.of("with unproven replies, a drain stops waiting after a picked-up client's " + name, script -> {
                    pickUp(script).sendRequest(flags);
                    assertDrainStopsWaiting(script);
                })
                .counting(Reason.PICKED_UP, Reason.REPLY_UNPROVEN);
    }

    private static Connection pickUp(PacketScript script) {
        Packet request = script.tcp(CLIENT, VIP, ACK);
        script.fromClient(request).withReason(Reason.PICKED_UP).sent(script.forwarded(request));
        Connection connection = new Connection(script, false);
        connection.sendUnproven(script.tcp(TARGET, CLIENT, ACK));
        return connection;
    }

    /** The test begins after the target's SYN-ACK. */
    private static Row row(boolean isFullNat, String behavior, Consumer<Connection> test) {
        String name = "with unproven replies in " + (isFullNat ? "full NAT" : "NAT") + ", a drain " + behavior;
        return Row.of(name, script -> {
                    Connection connection = new Connection(script, isFullNat);
                    if (isFullNat) {
                        FullNatRows.fullNat(script).sendSyn();
                        connection.sendUnproven(script.synAck(TARGET, CLIENT));
                    } else {
                        HandshakeRows.startUnverifiedHandshake(script);
                    }
                    test.accept(connection);
                })
                .counting(Reason.REPLY_UNPROVEN);
    }

    private static void assertDrainKeepsWaiting(PacketScript script) {
        script.advanceTime(Setup.ESTABLISHED_SECONDS - 1);
        assertThat(script.path().halfOpenForDrain(TARGET)).isOne();
    }

    /** Asserts that a drain waits for 30 more seconds, and that the flow then stays in the table. */
    private static void assertDrainStopsWaiting(PacketScript script) {
        script.advanceTime(29);
        assertThat(script.path().halfOpenForDrain(TARGET)).isOne();
        script.advanceTime(2);
        assertThat(script.path().halfOpenForDrain(TARGET)).isZero();
        assertThat(script.halfOpen(CLIENT, VIP, TCP)).isPresent();
    }

    private record Connection(PacketScript script, boolean isFullNat) {

        void sendRequest(int flags) {
            Packet request = script.tcp(CLIENT, VIP, flags);
            if (isFullNat) {
                SnatConnection.defaults(script).sendRequest(request);
            } else {
                script.sendRequest(request);
            }
        }

        /** Sends a reply that Weir does not check, because it cannot change the flow's state. */
        void sendData() {
            send(script.tcp(TARGET, CLIENT, ACK), Reason.NONE);
        }

        void sendUnproven(Packet reply) {
            send(reply, Reason.REPLY_UNPROVEN);
        }

        private void send(Packet toClient, Reason reason) {
            SnatConnection snat = SnatConnection.defaults(script);
            Packet reply = isFullNat ? snat.reply(toClient) : toClient;
            Step step = script.inject(Side.CLIENTS, reply);
            script.expectSent(
                    reason == Reason.NONE ? step : step.withReason(reason),
                    isFullNat ? snat.returned(reply) : script.returned(reply));
        }
    }
}
