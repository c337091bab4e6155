package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.util.List;

/**
 * Test cases in which a client reuses a source port while the target still has an old connection from that port. The
 * old connection may have gone through Weir, or directly to the target.
 */
final class DirectConnectionRows {

    private static final int DIRECT_ISN = 777;

    private DirectConnectionRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a target in TIME-WAIT gets the client's RST and then its next SYN", script -> {
                            for (int flags : new int[] {ACK, FIN | ACK}) {
                                sendSynToVip(script);
                                script.sendReply(emptySegment(script, TARGET, CLIENT, flags));
                                script.sendRequest(emptySegment(script, CLIENT, VIP, RST));
                            }
                            script.handshake();
                        })
                        .atAllHooks(),
                Row.of("an unknown TCP reply does not leave untranslated while an upgrade copies flows", script -> {
                            Packet reply = script.tcp(TARGET, CLIENT, ACK);
                            ExpiryTimer.pauseExpiry(script, 30);
                            script.fromTarget(reply).dropped(Reason.FLOW_PENDING);
                            ExpiryTimer.pauseExpiry(script, -1);
                            script.fromTarget(reply).passed(Reason.NOT_SERVICE);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.FLOW_PENDING, Reason.NOT_SERVICE),
                Row.of("a direct connection keeps working while an upgrade copies flows", script -> {
                            ExpiryTimer.pauseExpiry(script, 30);
                            sendDirect(script, emptySegment(script, CLIENT, TARGET, ACK));
                            script.fromTarget(script.tcp(TARGET, CLIENT, ACK)).passed(Reason.NOT_SERVICE);
                        })
                        .atAllHooks()
                        .counting(Reason.NOT_SERVICE),
                Row.of("a resent SYN keeps its target in TIME-WAIT if the client's RST is lost", script -> {
                    Packet syn = sendSynToVip(script);
                    script.sendReply(emptySegment(script, TARGET, CLIENT, ACK));
                    script.setTargets(TARGET, OTHER_TARGET);
                    script.sendRequest(syn);
                }),
                Row.of("the ACK of a direct connection is not translated, and the next SYN goes elsewhere", script -> {
                            sendDirect(script, emptySegment(script, CLIENT, TARGET, ACK));
                            script.advanceTime(Setup.SYN_SECONDS + 1);
                            Packet syn = sendSynToVip(script);
                            script.fromTarget(emptySegment(script, TARGET, CLIENT, ACK))
                                    .passed(Reason.NOT_SERVICE);
                            script.setTargets(TARGET, OTHER_TARGET);
                            script.fromClient(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                        })
                        .atAllHooks()
                        .counting(Reason.NOT_SERVICE),
                Row.of("the ACK of this host's own direct connection is not translated", script -> {
                            try (SocketChannel localSocket = SocketChannel.open()) {
                                localSocket.bind(address(script, LOCAL_TARGET)).configureBlocking(false);
                                localSocket.connect(address(script, TARGET));
                                Packet syn = script.syn(LOCAL_TARGET, VIP);
                                script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                                script.fromTarget(emptySegment(script, TARGET, LOCAL_TARGET, ACK))
                                        .passed(Reason.NOT_SERVICE);
                            } catch (IOException e) {
                                throw new UncheckedIOException(e);
                            }
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("a direct connection that the client has reset is forgotten", script -> {
                            sendDirect(script, directSyn(script));
                            sendDirect(script, emptySegment(script, CLIENT, TARGET, RST));
                            sendSynToVip(script);
                            script.sendReply(emptySegment(script, TARGET, CLIENT, ACK));
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("a direct SYN ends a flow that its target has closed", script -> {
                            script.handshake();
                            script.advanceTime(2);
                            script.sendReply(script.tcp(TARGET, CLIENT, RST));
                            script.fromClient(directSyn(script)).ending(TARGET).passed(Reason.NOT_SERVICE);
                            script.fromTarget(directSynAck(script)).passed(Reason.NOT_SERVICE);
                        })
                        .atAllHooks()
                        .counting(Reason.NOT_SERVICE),
                Row.of("a direct SYN ends an open flow only when the target accepts that SYN", script -> {
                            script.handshake();
                            sendDirect(script, directSyn(script));
                            script.sendReply(emptySegment(script, TARGET, CLIENT, ACK));
                            script.sendReply(script.synAck(TARGET, CLIENT));
                            FlowRows.assertStates(script, State.ESTABLISHED, 0);
                            script.fromTarget(directSynAck(script))
                                    .ending(TARGET)
                                    .passed(Reason.NOT_SERVICE);
                            assertThat(script.flow(TARGET, CLIENT, TCP)).isEmpty();
                        })
                        .atAllHooks()
                        .counting(Reason.NOT_SERVICE),
                Row.of("a forged direct SYN with a forged answer ends no flow", script -> {
                            script.handshake();
                            sendDirect(script, directSyn(script));
                            Packet forged = directSynAck(script);
                            script.inject(Side.CLIENTS, forged)
                                    .withReason(Reason.REPLY_UNPROVEN)
                                    .sent(script.returned(forged));
                            FlowRows.assertStates(script, State.ESTABLISHED, 0);
                        })
                        .counting(Reason.NOT_SERVICE, Reason.REPLY_UNPROVEN));
    }

    private static InetSocketAddress address(PacketScript script, Role role) {
        return new InetSocketAddress(role.address(script.family()).toString(), role.port());
    }

    private static Packet sendSynToVip(PacketScript script) {
        Packet syn = script.syn(CLIENT, VIP);
        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
        return syn;
    }

    private static void sendDirect(PacketScript script, Packet packet) {
        script.fromClient(packet).passed(Reason.NOT_SERVICE);
    }

    private static Packet directSyn(PacketScript script) {
        return script.tcp(CLIENT, TARGET, SYN, DIRECT_ISN, 0);
    }

    private static Packet directSynAck(PacketScript script) {
        return script.tcp(TARGET, CLIENT, SYN | ACK, 5, DIRECT_ISN + 1);
    }

    /** Returns a TCP segment without data. Its sequence numbers do not belong to the connection under test. */
    private static Packet emptySegment(PacketScript script, Role from, Role to, int flags) {
        return Packet.between(
                script.family(),
                from,
                to,
                new Transport.Tcp(from.port(), to.port(), flags, 99_000, 88_000, new byte[0], new byte[0]));
    }
}
