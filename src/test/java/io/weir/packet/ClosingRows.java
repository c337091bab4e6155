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
    private static final int FIN_CLIENT = 1;

    private static final int FIN_TARGET = 2;
    private static final int RESET = 4;
    private static final int OVER = 16;

    private ClosingRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("FIN of one side leaves the flow established", story -> {
                    story.handshake();
                    story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
                    story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
                    assertStates(story, State.ESTABLISHED, FIN_CLIENT);
                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                }),
                Row.of("FIN of both sides closes the flow, and its last packets still pass", story -> {
                            closed(story);
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                            story.later(2);
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            assertStates(story, State.CLOSING, FIN_CLIENT | FIN_TARGET | OVER);
                        })
                        .everywhere(),
                Row.of("a SYN on a closing flow chooses a new target and replaces the flow", story -> {
                            closed(story);
                            story.weights(OTHER_TARGET);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .ending(TARGET)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(story.forwarded(syn, OTHER_TARGET));
                            assertThat(story.flow(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.REPLACED);
                            assertThat(story.flow(TARGET, CLIENT, TCP)).isEmpty();
                            Packet synAck = story.synAck(OTHER_TARGET, CLIENT);
                            story.leaves(story.target(synAck), story.returned(synAck));
                            Packet ack = story.tcp(CLIENT, VIP, ACK);
                            story.client(ack)
                                    .counting(OTHER_TARGET, Count.HANDSHAKES)
                                    .confirming(OTHER_TARGET, Setup.PROXY)
                                    .sent(story.forwarded(ack, OTHER_TARGET));
                            story.client(ack).sent(story.forwarded(ack, OTHER_TARGET));
                            Packet data = story.tcp(OTHER_TARGET, CLIENT, ACK);
                            story.leaves(story.target(data), story.returned(data));
                            assertThat(story.flow(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.ESTABLISHED);
                        })
                        .everywhere(),
                Row.of("a client port whose flow has ended can be used with another VIP", story -> {
                            closed(story);
                            otherVip(story);
                            Packet syn = story.syn(CLIENT, OTHER_VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            Packet synAck = story.synAck(TARGET, CLIENT);
                            story.leaves(story.target(synAck), story.returned(synAck, OTHER_VIP, CLIENT));
                            Packet ack = story.tcp(CLIENT, OTHER_VIP, ACK);
                            story.client(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET, Setup.OTHER_PROXY)
                                    .ending(TARGET)
                                    .sent(story.forwarded(ack));
                            Packet data = story.tcp(TARGET, CLIENT, ACK);
                            story.leaves(story.target(data), story.returned(data, OTHER_VIP, CLIENT));
                        })
                        .everywhere(),
                Row.of(
                                "a client port whose flow has ended receives a refusal from the next VIP that it connects to",
                                story -> {
                                    closed(story);
                                    otherVip(story);
                                    Packet syn = story.syn(CLIENT, OTHER_VIP);
                                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                                    Packet reset = story.tcp(TARGET, CLIENT, RST | ACK);
                                    story.leaves(
                                            story.target(reset).counting(Count.HANDSHAKE_RESETS),
                                            story.returned(reset, OTHER_VIP, CLIENT));
                                    story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                                })
                        .everywhere(),
                Row.of(
                                "a flow that its target has not ended keeps its replies when its port connects to another VIP",
                                story -> {
                                    story.handshake();
                                    story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                                    story.asks(story.tcp(
                                            // a forged FIN: the real client has not closed, and continues to send
                                            CLIENT, VIP, FIN | ACK, 7, 7));
                                    assertStates(story, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                                    otherVip(story);
                                    Packet syn = story.syn(CLIENT, OTHER_VIP);
                                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                                    Packet synAck = story.synAck(TARGET, CLIENT);
                                    story.leaves(story.target(synAck), story.returned(synAck, OTHER_VIP, CLIENT));
                                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                                    Packet reset = story.tcp(TARGET, CLIENT, RST);
                                    story.leaves(
                                            story.target(reset).counting(Count.HANDSHAKE_RESETS),
                                            story.returned(reset, OTHER_VIP, CLIENT));
                                    assertThat(story.halfOpen(CLIENT, OTHER_VIP, TCP))
                                            .isEmpty();
                                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                                })
                        .everywhere(),
                Row.of(
                                "RST of the target within a second of the handshake is counted as early and closes the flow",
                                story -> {
                                    story.handshake();
                                    Packet reset = story.tcp(TARGET, CLIENT, RST);
                                    story.leaves(
                                            story.target(reset).counting(Count.EARLY_RESETS), story.returned(reset));
                                    assertStates(story, State.CLOSING, RESET | OVER);
                                    story.answers(story.tcp(TARGET, CLIENT, RST));
                                })
                        .everywhere(),
                Row.of("a later RST of the target closes the flow and is not counted as early", story -> {
                    story.handshake();
                    story.later(2);
                    story.answers(story.tcp(TARGET, CLIENT, RST));
                    assertStates(story, State.CLOSING, RESET | OVER);
                }),
                Row.of("RST of the client closes nothing: it may be forged", story -> {
                    story.handshake();
                    story.asks(story.tcp(CLIENT, VIP, RST | ACK));
                    assertStates(story, State.ESTABLISHED, RESET);
                }),
                Row.of("a forged RST and a forged SYN do not move an established flow to another target", story -> {
                            story.handshake();
                            story.weights(OTHER_TARGET);
                            story.asks(story.tcp(CLIENT, VIP, RST));
                            story.asks(story.syn(CLIENT, VIP));
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                            story.asks(story.tcp(CLIENT, VIP, RST));
                            story.later(Setup.ESTABLISHED_SECONDS - 1);
                            story.asks(story.syn(CLIENT, VIP));
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            assertStates(story, State.ESTABLISHED, 0);
                        })
                        .everywhere(),
                Row.of(
                                "a RST and a SYN forged with the target's address on the clients' side do not move a flow",
                                story -> {
                                    story.handshake();
                                    story.weights(OTHER_TARGET);
                                    story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
                                    for (int flags : new int[] {RST, FIN | ACK}) {
                                        Packet forged = story.tcp(TARGET, CLIENT, flags);
                                        story.leaves(
                                                story.here(Side.CLIENTS, forged).noting(Reason.REPLY_UNPROVEN),
                                                story.returned(forged));
                                    }
                                    assertStates(story, State.ESTABLISHED, FIN_CLIENT);
                                    story.asks(story.syn(CLIENT, VIP));
                                })
                        .everywhere()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of(
                                "a client that uses its port again after an RST of its own is served by the same target",
                                story -> {
                                    story.handshake();
                                    story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
                                    story.asks(story.tcp(CLIENT, VIP, RST));
                                    story.asks(story.syn(CLIENT, VIP));
                                    story.answers(story.synAck(TARGET, CLIENT));
                                    story.asks(story.tcp(CLIENT, VIP, ACK));
                                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                                    assertStates(story, State.ESTABLISHED, 0);
                                    story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                                    assertStates(story, State.ESTABLISHED, FIN_TARGET);
                                })
                        .everywhere(),
                Row.of("if the target refuses a reused client port, the next SYN chooses a new target", story -> {
                            story.handshake();
                            story.later(2);
                            story.weights(OTHER_TARGET);
                            story.asks(story.tcp(CLIENT, VIP, RST));
                            story.asks(story.syn(CLIENT, VIP));
                            story.answers(story.tcp(TARGET, CLIENT, RST | ACK));
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .ending(TARGET)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(story.forwarded(syn, OTHER_TARGET));
                        })
                        .everywhere(),
                Row.of("RST of the client after FIN of the target closes the flow", story -> {
                            story.handshake();
                            story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                            story.asks(story.tcp(CLIENT, VIP, RST));
                            assertStates(story, State.CLOSING, FIN_TARGET | RESET);
                        })
                        .everywhere(),
                Row.of(
                                "a SYN after the target's FIN and the client's RST keeps its target, because the RST may be forged",
                                story -> {
                                    for (int flags : new int[] {FIN | ACK, RST}) {
                                        story.path().tables().clear();
                                        story.weights(TARGET);
                                        story.handshake();
                                        story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                                        story.weights(OTHER_TARGET);
                                        story.asks(story.tcp(CLIENT, VIP, flags));
                                        story.asks(story.syn(CLIENT, VIP));
                                        story.later(1.2);
                                        story.asks(story.syn(CLIENT, VIP));
                                        story.asks(story.tcp(CLIENT, VIP, ACK));
                                        story.answers(story.tcp(TARGET, CLIENT, ACK));
                                        assertThat(story.flow(CLIENT, VIP, TCP)).isPresent();
                                    }
                                })
                        .everywhere(),
                Row.of("a target that accepts a SYN after FIN of both sides starts a new connection", story -> {
                            story.handshake();
                            story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
                            assertStates(story, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                            story.asks(story.syn(CLIENT, VIP));
                            story.answers(story.synAck(TARGET, CLIENT));
                            assertStates(story, State.ESTABLISHED, 0);
                        })
                        .everywhere(),
                Row.of(
                                "once the target acknowledges the client's FIN after its own, a SYN chooses a new target",
                                story -> {
                                    story.handshake();
                                    story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                                    story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
                                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                                    assertStates(story, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                                    story.answers(taking(story, ACK));
                                    assertStates(story, State.CLOSING, FIN_CLIENT | FIN_TARGET | OVER);
                                    story.weights(OTHER_TARGET);
                                    Packet syn = story.syn(CLIENT, VIP);
                                    story.client(syn)
                                            .ending(TARGET)
                                            .counting(OTHER_TARGET, Count.SYNS)
                                            .sent(story.forwarded(syn, OTHER_TARGET));
                                })
                        .everywhere(),
                Row.of("a forged acknowledgment of the client's FIN does not let a SYN choose a new target", story -> {
                            story.handshake();
                            story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
                            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
                            for (Packet forged : List.of(taking(story, ACK), story.synAck(TARGET, CLIENT))) {
                                story.leaves(
                                        story.here(Side.CLIENTS, forged).noting(Reason.REPLY_UNPROVEN),
                                        story.returned(forged));
                            }
                            assertStates(story, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                        })
                        .everywhere()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("data a second after an RST reopens the flow", story -> {
                            story.handshake();
                            story.later(2);
                            story.answers(story.tcp(TARGET, CLIENT, RST));
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            assertStates(story, State.CLOSING, RESET | OVER);
                            story.later(1.2);
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                            assertStates(story, State.ESTABLISHED, 0);
                        })
                        .everywhere(),
                Row.of("data a second after an RST of the client shows that the RST was forged", story -> {
                            story.handshake();
                            story.asks(story.tcp(CLIENT, VIP, RST));
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            assertStates(story, State.ESTABLISHED, RESET);
                            story.later(1.2);
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                            assertStates(story, State.ESTABLISHED, 0);
                        })
                        .everywhere(),
                Row.of("data a second after FIN of both sides and an RST does not reopen the flow", story -> {
                    closed(story);
                    story.asks(story.tcp(CLIENT, VIP, RST));
                    story.later(1.2);
                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                    assertStates(story, State.CLOSING, FIN_CLIENT | FIN_TARGET | RESET | OVER);
                }));
    }

    /** A target's packet that acknowledges the client's FIN and the three data bytes sent with it. */
    private static Packet taking(Story story, int flags) {
        return story.tcp(TARGET, CLIENT, flags, Story.TARGET_ISN + 1, Story.CLIENT_ISN + 5);
    }

    private static void closed(Story story) {
        story.handshake();
        story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
        story.answers(taking(story, FIN | ACK));
        assertStates(story, State.CLOSING, FIN_CLIENT | FIN_TARGET | OVER);
    }

    private static void otherVip(Story story) {
        story.node(setup -> setup.with(Setup.vip(OTHER_VIP, story.family(), Setup.OTHER_PROXY, Setup.GROUP)));
    }
}
