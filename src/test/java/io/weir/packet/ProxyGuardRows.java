// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PacketScript.TARGET_ISN;
import static io.weir.packet.ProxyProtocolRows.DATA;
import static io.weir.packet.ProxyProtocolRows.EMPTY;
import static io.weir.packet.ProxyProtocolRows.FIRST_SEQ;
import static io.weir.packet.ProxyProtocolRows.TIMESTAMP_OPTION;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.packet.Counters.Count;
import io.weir.packet.ProxyProtocolRows.ProxiedConnection;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Test cases for the defense against forged PROXY headers; see {@code bpf/mode/proxy_guard.h}. Without the defense:
 *
 * <ol>
 * <li>A client connects to a target that uses SYN cookies, and later closes the connection.
 * <li>The client resends its handshake ACK. The cookie is still valid, so the target opens a new connection.
 * <li>Weir has seen no new SYN, so it adds no PROXY header. The client can send a header of its own.
 * </ol>
 *
 * <p>So if a connection may have closed, Weir first checks that the target still has the socket. The check is an empty
 * SYN-ACK, called a guard probe.
 */
final class ProxyGuardRows {

    private ProxyGuardRows() {}

    static List<Row> all() {
        return Stream.of(resets(), closes(), unconfirmed())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> resets() {
        return List.of(
                row("after a client's RST only guard probes reach the target, for any sequence number", script -> {
                    connect(script).sendRequest(request(script, RST, FIRST_SEQ, EMPTY));
                    expectGuardProbe(script, request(script, ACK, FIRST_SEQ - 28, DATA));
                    script.advanceTime(2);
                    expectGuardProbe(script, request(script, ACK, FIRST_SEQ + 1000, DATA));
                    expectGuardProbe(script, request(script, ACK, FIRST_SEQ, EMPTY));
                    script.sendRequest(request(script, RST, FIRST_SEQ, EMPTY));
                }),
                row("only the target's own packet, a second after a forged RST, lets data pass again", script -> {
                            connect(script).sendRequest(request(script, RST, FIRST_SEQ, EMPTY));
                            Packet ack = reply(script, ACK, FIRST_SEQ);
                            script.sendReply(ack);
                            expectGuardProbe(script, data(script));
                            script.advanceTime(1.1);
                            script.fromClient(ack)
                                    .withReason(Reason.REPLY_UNPROVEN)
                                    .sent(script.returned(ack));
                            expectGuardProbe(script, data(script));
                            script.sendReply(ack);
                            script.sendRequest(data(script));
                        })
                        .counting(Reason.HEADER_PENDING, Reason.REPLY_UNPROVEN),
                row("the target's RST is final for a flow with a header", script -> {
                    connect(script).advanceTime(2);
                    script.sendReply(reply(script, RST, FIRST_SEQ));
                    expectGuardProbe(script, data(script));
                    script.advanceTime(2);
                    script.fromTarget(reply(script, ACK, FIRST_SEQ)).dropped(Reason.HEADER_PENDING);
                    expectGuardProbe(script, data(script));
                }),
                row("a client cannot make a second handshake through a flow with a header", script -> {
                    expectGuardProbe(connect(script), request(script, SYN | FIN, 7, EMPTY));
                    script.fromTarget(reply(script, SYN | ACK, 8)).dropped(Reason.HEADER_PENDING);
                    expectGuardProbe(script, request(script, ACK, 8, DATA));
                }),
                row("the SYN-ACK of a SYN that was replaced ends the port's earlier flow", script -> {
                    ProxiedConnection proxied =
                            ProxiedConnection.v2(connect(script)).sendSyn();
                    int length = proxied.header().length;
                    script.fromTarget(reply(script, SYN | ACK, 8))
                            .ending(TARGET)
                            .sent(script.returned(reply(script, SYN | ACK, 8 + length)));
                    script.fromClient(request(script, ACK, 8, DATA)).dropped(Reason.HEADER_PENDING);
                }));
    }

    private static List<Row> closes() {
        return List.of(
                row("after a close that the client began, its last ACK passes but no data", script -> {
                    connect(script).sendRequest(request(script, FIN | ACK, FIRST_SEQ, EMPTY));
                    script.sendRequest(request(script, ACK, FIRST_SEQ - DATA.length, DATA));
                    script.sendReply(reply(script, FIN | ACK, FIRST_SEQ + 1));
                    script.sendRequest(request(script, ACK, FIRST_SEQ + 1, EMPTY));
                    expectGuardProbe(script, data(script));
                }),
                row("a second FIN with another sequence number does not bypass the guard", script -> {
                    connect(script).sendRequest(request(script, FIN | ACK, FIRST_SEQ, EMPTY));
                    script.sendRequest(request(script, FIN | ACK, FIRST_SEQ + 1000, EMPTY));
                    script.sendReply(reply(script, FIN | ACK, FIRST_SEQ + 1));
                    expectGuardProbe(script, data(script));
                }),
                Row.of("lost data can be retransmitted after both FINs of a flow with a header", script -> {
                    connect(script).sendRequest(request(script, FIN | ACK, FIRST_SEQ + DATA.length, EMPTY));
                    script.sendReply(reply(script, FIN | ACK, FIRST_SEQ));
                    script.sendRequest(data(script));
                }),
                row(
                        "after the target's FIN, data pauses while its socket may be gone and its cookie is valid",
                        script -> {
                            connect(script).advanceTime(20);
                            script.sendReply(reply(script, FIN | ACK, FIRST_SEQ));
                            script.advanceTime(54);
                            script.sendRequest(data(script));
                            script.advanceTime(3);
                            expectGuardProbe(script, data(script));
                            expectGuardProbe(script, request(script, ACK, FIRST_SEQ, EMPTY));
                            script.advanceTime(49);
                            script.sendRequest(data(script));
                        }));
    }

    private static List<Row> unconfirmed() {
        return List.of(
                row("a recent replica with a header is probed first, and stays guarded once it is promoted", script -> {
                            addReplica(script);
                            script.fromTarget(reply(script, SYN | ACK, 8)).dropped(Reason.HEADER_PENDING);
                            expectGuardProbe(script, data(script));
                            Packet ack = reply(script, ACK, FIRST_SEQ);
                            script.fromTarget(ack).promoting(TARGET).sent(script.returned(ack));
                            script.sendRequest(data(script));
                            script.sendRequest(request(script, RST, FIRST_SEQ, EMPTY));
                            expectGuardProbe(script, data(script));
                        })
                        .counting(Reason.HEADER_PENDING, Reason.PROMOTED),
                row("a replica is guarded too if its listener has no address", script -> {
                    script.setModes(Modes.of(Flag.PROXY_V2));
                    script.addReplica(Role.CLIENT, Role.NON_VIP, TARGET, TCP);
                    script.fromClientResized(data(script).withDestination(Role.NON_VIP))
                            .withReason(Reason.HEADER_PENDING)
                            .sent(guardProbe(script, data(script)));
                }),
                row("if another node gets the guard probe's reply, the retransmission promotes the replica", script -> {
                            expectGuardProbe(addReplica(script), data(script));
                            script.advanceTime(0.2);
                            script.fromClient(data(script)).promoting(TARGET).sent(script.forwarded(data(script)));
                        })
                        .counting(Reason.HEADER_PENDING, Reason.PROMOTED),
                row("a flow with a header is guarded even if the table is full", script -> {
                            script.handshake(OTHER_CLIENT, VIP, TARGET);
                            ProxiedConnection.v2(script).sendSyn().sendSynAck().expectHeader(ACK, EMPTY);
                            Packet ack = reply(script, ACK, FIRST_SEQ);
                            script.fromTarget(ack)
                                    .counting(Count.HANDSHAKES)
                                    .withReason(Reason.TABLE_FULL)
                                    .sent(script.returned(ack));
                            script.sendRequest(request(script, RST, FIRST_SEQ, EMPTY));
                            expectGuardProbe(script, data(script));
                        })
                        .counting(Reason.HEADER_PENDING, Reason.TABLE_FULL)
                        .withCapacityOne());
    }

    private static Row row(String description, Consumer<PacketScript> script) {
        return Row.of(description, script).counting(Reason.HEADER_PENDING);
    }

    private static PacketScript connect(PacketScript script) {
        ProxiedConnection.v2(script).connect();
        return script;
    }

    private static PacketScript addReplica(PacketScript script) {
        script.setModes(Modes.of(Flag.PROXY_V2));
        script.addReplica(TCP);
        return script;
    }

    private static Packet request(PacketScript script, int flags, int sequence, byte[] data) {
        return new ProxiedConnection(script, EMPTY).request(flags, sequence, TIMESTAMP_OPTION, data);
    }

    private static Packet data(PacketScript script) {
        return request(script, ACK, FIRST_SEQ, DATA);
    }

    private static Packet reply(PacketScript script, int flags, int acknowledgment) {
        return script.tcp(TARGET, CLIENT, flags, TARGET_ISN + 1, acknowledgment);
    }

    /** Expects that the packet is replaced by an empty SYN-ACK without options. */
    private static void expectGuardProbe(PacketScript script, Packet packet) {
        script.fromClientResized(packet).withReason(Reason.HEADER_PENDING).sent(guardProbe(script, packet));
    }

    private static Packet guardProbe(PacketScript script, Packet packet) {
        int sequence = ((Tcp) packet.transport()).sequence();
        Packet probe = new ProxiedConnection(script, EMPTY).request(SYN | ACK, sequence, EMPTY, EMPTY);
        return script.forwarded(probe.withIdentification(0));
    }
}
