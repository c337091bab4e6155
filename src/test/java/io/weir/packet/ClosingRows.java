package io.weir.packet;

import static io.weir.packet.FlowRows.assertStates;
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

import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for closing TCP flows by FIN or RST, and for new connections that reuse their addresses and ports. */
final class ClosingRows {

    /** Flow flags, with the values of enum flow_flag in the BPF code. */
    static final int FIN_CLIENT = 1;

    static final int FIN_TARGET = 2;
    private static final int RESET = 4;
    static final int CLOSED_BY_TARGET = 16;

    private ClosingRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("FIN of one side leaves the flow established", script -> {
                    script.handshake();
                    script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                    script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                    assertStates(script, State.ESTABLISHED, FIN_CLIENT);
                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                }),
                Row.of("FIN of both sides closes the flow, and its last packets still pass", script -> {
                            openAndClose(script);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                            script.advanceTime(2);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                        })
                        .atAllHooks(),
                Row.of("a SYN on a closing flow chooses a new target and replaces the flow", script -> {
                            openAndClose(script);
                            script.setTargets(OTHER_TARGET);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .ending(TARGET)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                            assertThat(script.flow(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.REPLACED);
                            assertThat(script.flow(TARGET, CLIENT, TCP)).isEmpty();
                            Packet synAck = script.synAck(OTHER_TARGET, CLIENT);
                            script.expectSent(script.fromTarget(synAck), script.returned(synAck));
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(ack)
                                    .counting(OTHER_TARGET, Count.HANDSHAKES)
                                    .confirming(OTHER_TARGET, Setup.PROXY)
                                    .sent(script.forwarded(ack, OTHER_TARGET));
                            script.fromClient(ack).sent(script.forwarded(ack, OTHER_TARGET));
                            Packet data = script.tcp(OTHER_TARGET, CLIENT, ACK);
                            script.expectSent(script.fromTarget(data), script.returned(data));
                            assertThat(script.flow(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.ESTABLISHED);
                        })
                        .atAllHooks(),
                Row.of("a client port whose flow has ended can be used with another VIP", script -> {
                            openAndClose(script);
                            addOtherVip(script);
                            Packet syn = script.syn(CLIENT, OTHER_VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            Packet synAck = script.synAck(TARGET, CLIENT);
                            script.expectSent(script.fromTarget(synAck), script.returned(synAck, OTHER_VIP, CLIENT));
                            Packet ack = script.tcp(CLIENT, OTHER_VIP, ACK);
                            script.fromClient(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET, Setup.OTHER_PROXY)
                                    .ending(TARGET)
                                    .sent(script.forwarded(ack));
                            Packet data = script.tcp(TARGET, CLIENT, ACK);
                            script.expectSent(script.fromTarget(data), script.returned(data, OTHER_VIP, CLIENT));
                        })
                        .atAllHooks(),
                Row.of(
                                "a client port whose flow has ended receives a refusal from the next VIP that it connects to",
                                script -> {
                                    openAndClose(script);
                                    addOtherVip(script);
                                    Packet syn = script.syn(CLIENT, OTHER_VIP);
                                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                                    Packet reset = script.tcp(TARGET, CLIENT, RST | ACK);
                                    script.expectSent(
                                            script.fromTarget(reset).counting(Count.HANDSHAKE_RESETS),
                                            script.returned(reset, OTHER_VIP, CLIENT));
                                    script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                                })
                        .atAllHooks(),
                Row.of(
                                "a flow that its target has not ended keeps its replies when its port connects to another VIP",
                                script -> {
                                    script.handshake();
                                    script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                                    script.sendRequest(script.tcp(
                                            // a forged FIN: the real client has not closed, and continues to send
                                            CLIENT, VIP, FIN | ACK, 7, 7));
                                    assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                                    addOtherVip(script);
                                    Packet syn = script.syn(CLIENT, OTHER_VIP);
                                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                    Packet synAck = script.synAck(TARGET, CLIENT);
                                    script.expectSent(
                                            script.fromTarget(synAck), script.returned(synAck, OTHER_VIP, CLIENT));
                                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                    Packet reset = script.tcp(TARGET, CLIENT, RST);
                                    script.expectSent(
                                            script.fromTarget(reset).counting(Count.HANDSHAKE_RESETS),
                                            script.returned(reset, OTHER_VIP, CLIENT));
                                    assertThat(script.halfOpen(CLIENT, OTHER_VIP, TCP))
                                            .isEmpty();
                                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                })
                        .atAllHooks(),
                Row.of(
                                "RST of the target within a second of the handshake is counted as early and closes the flow",
                                script -> {
                                    script.handshake();
                                    Packet reset = script.tcp(TARGET, CLIENT, RST);
                                    script.expectSent(
                                            script.fromTarget(reset).counting(Count.EARLY_RESETS),
                                            script.returned(reset));
                                    assertStates(script, State.CLOSING, RESET | CLOSED_BY_TARGET);
                                    script.sendReply(script.tcp(TARGET, CLIENT, RST));
                                })
                        .atAllHooks(),
                Row.of("a later RST of the target closes the flow and is not counted as early", script -> {
                    script.handshake();
                    script.advanceTime(2);
                    script.sendReply(script.tcp(TARGET, CLIENT, RST));
                    assertStates(script, State.CLOSING, RESET | CLOSED_BY_TARGET);
                }),
                Row.of("RST of the client closes nothing: it may be forged", script -> {
                    script.handshake();
                    script.sendRequest(script.tcp(CLIENT, VIP, RST | ACK));
                    assertStates(script, State.ESTABLISHED, RESET);
                }),
                Row.of("a forged RST and a forged SYN do not move an established flow to another target", script -> {
                            script.handshake();
                            script.setTargets(OTHER_TARGET);
                            script.sendRequest(script.tcp(CLIENT, VIP, RST));
                            script.sendRequest(script.syn(CLIENT, VIP));
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            script.sendRequest(script.tcp(CLIENT, VIP, RST));
                            script.advanceTime(Setup.ESTABLISHED_SECONDS - 1);
                            script.sendRequest(script.syn(CLIENT, VIP));
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            assertStates(script, State.ESTABLISHED, 0);
                        })
                        .atAllHooks(),
                Row.of(
                                "a RST and a SYN forged with the target's address on the clients' side do not move a flow",
                                script -> {
                                    script.handshake();
                                    script.setTargets(OTHER_TARGET);
                                    script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                                    for (int flags : new int[] {RST, FIN | ACK}) {
                                        Packet forged = script.tcp(TARGET, CLIENT, flags);
                                        script.expectSent(
                                                script.inject(Side.CLIENTS, forged)
                                                        .withReason(Reason.REPLY_UNPROVEN),
                                                script.returned(forged));
                                    }
                                    assertStates(script, State.ESTABLISHED, FIN_CLIENT);
                                    script.sendRequest(script.syn(CLIENT, VIP));
                                })
                        .atAllHooks()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of(
                                "a client that uses its port again after an RST of its own is served by the same target",
                                script -> {
                                    script.handshake();
                                    script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                                    script.sendRequest(script.tcp(CLIENT, VIP, RST));
                                    script.sendRequest(script.syn(CLIENT, VIP));
                                    script.sendReply(script.synAck(TARGET, CLIENT));
                                    script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                    assertStates(script, State.ESTABLISHED, 0);
                                    script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                                    assertStates(script, State.ESTABLISHED, FIN_TARGET);
                                })
                        .atAllHooks(),
                Row.of("if the target refuses a reused client port, the next SYN chooses a new target", script -> {
                            script.handshake();
                            script.advanceTime(2);
                            script.setTargets(OTHER_TARGET);
                            script.sendRequest(script.tcp(CLIENT, VIP, RST));
                            script.sendRequest(script.syn(CLIENT, VIP));
                            script.sendReply(script.tcp(TARGET, CLIENT, RST | ACK));
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .ending(TARGET)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                        })
                        .atAllHooks(),
                Row.of("RST of the client after FIN of the target closes the flow", script -> {
                            script.handshake();
                            script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                            script.sendRequest(script.tcp(CLIENT, VIP, RST));
                            assertStates(script, State.CLOSING, FIN_TARGET | RESET);
                        })
                        .atAllHooks(),
                Row.of(
                                "a SYN after the target's FIN and the client's RST keeps its target, because the RST may be forged",
                                script -> {
                                    for (int flags : new int[] {FIN | ACK, RST}) {
                                        script.path().tables().clear();
                                        script.setTargets(TARGET);
                                        script.handshake();
                                        script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                                        script.setTargets(OTHER_TARGET);
                                        script.sendRequest(script.tcp(CLIENT, VIP, flags));
                                        script.sendRequest(script.syn(CLIENT, VIP));
                                        script.advanceTime(1.2);
                                        script.sendRequest(script.syn(CLIENT, VIP));
                                        script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                                        script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                        assertThat(script.flow(CLIENT, VIP, TCP))
                                                .isPresent();
                                    }
                                })
                        .atAllHooks(),
                Row.of("a target that accepts a SYN after FIN of both sides starts a new connection", script -> {
                            script.handshake();
                            script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                            assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                            script.sendRequest(script.syn(CLIENT, VIP));
                            script.sendReply(script.synAck(TARGET, CLIENT));
                            assertStates(script, State.ESTABLISHED, 0);
                        })
                        .atAllHooks(),
                Row.of(
                                "once the target acknowledges the client's FIN after its own, a SYN chooses a new target",
                                script -> {
                                    script.handshake();
                                    script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                                    script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                    assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                                    script.sendReply(ackOfClientFin(script, ACK));
                                    assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                                    script.setTargets(OTHER_TARGET);
                                    Packet syn = script.syn(CLIENT, VIP);
                                    script.fromClient(syn)
                                            .ending(TARGET)
                                            .counting(OTHER_TARGET, Count.SYNS)
                                            .sent(script.forwarded(syn, OTHER_TARGET));
                                })
                        .atAllHooks(),
                Row.of("a forged acknowledgment of the client's FIN does not let a SYN choose a new target", script -> {
                            script.handshake();
                            script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                            for (Packet forged : List.of(ackOfClientFin(script, ACK), script.synAck(TARGET, CLIENT))) {
                                script.expectSent(
                                        script.inject(Side.CLIENTS, forged).withReason(Reason.REPLY_UNPROVEN),
                                        script.returned(forged));
                            }
                            assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                        })
                        .atAllHooks()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("data a second after an RST reopens the flow", script -> {
                            script.handshake();
                            script.advanceTime(2);
                            script.sendReply(script.tcp(TARGET, CLIENT, RST));
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            assertStates(script, State.CLOSING, RESET | CLOSED_BY_TARGET);
                            script.advanceTime(1.2);
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            assertStates(script, State.ESTABLISHED, 0);
                        })
                        .atAllHooks(),
                Row.of("data a second after an RST of the client shows that the RST was forged", script -> {
                            script.handshake();
                            script.sendRequest(script.tcp(CLIENT, VIP, RST));
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            assertStates(script, State.ESTABLISHED, RESET);
                            script.advanceTime(1.2);
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            assertStates(script, State.ESTABLISHED, 0);
                        })
                        .atAllHooks(),
                Row.of("data a second after FIN of both sides and an RST does not reopen the flow", script -> {
                    openAndClose(script);
                    script.sendRequest(script.tcp(CLIENT, VIP, RST));
                    script.advanceTime(1.2);
                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                    assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | RESET | CLOSED_BY_TARGET);
                }));
    }

    /** Builds the target's ACK of the client's FIN. The + 5 covers the SYN, three bytes of data and the FIN. */
    static Packet ackOfClientFin(PacketScript script, int flags) {
        return script.tcp(TARGET, CLIENT, flags, PacketScript.TARGET_ISN + 1, PacketScript.CLIENT_ISN + 5);
    }

    static void openAndClose(PacketScript script) {
        script.handshake();
        script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
        script.sendReply(ackOfClientFin(script, FIN | ACK));
        assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
    }

    private static void addOtherVip(PacketScript script) {
        script.configure(
                setup -> setup.with(Setup.vipListener(OTHER_VIP, script.family(), Setup.OTHER_PROXY, Setup.GROUP)));
    }
}
