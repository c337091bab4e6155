package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import java.util.List;

/** Test cases for established TCP flows: data, idle periods and timeouts. */
final class FlowRows {

    private FlowRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("data goes both ways", script -> {
                            script.handshake();
                            for (int i = 0; i < 3; i++) {
                                script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                                script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            }
                        })
                        .atAllHooks(),
                Row.of("an established flow keeps its target when weights change or all targets are gone", script -> {
                    script.handshake();
                    script.setTargets(OTHER_TARGET);
                    script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                    script.setTargets();
                    script.advanceTime(2);
                    script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                }),
                Row.of(
                                "the next packet in either direction updates the timestamp after a second of silence",
                                script -> {
                                    script.handshake();
                                    script.advanceTime(0.5);
                                    script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                                    script.advanceTime(1);
                                    assertThat(script.flow(CLIENT, VIP, TCP)
                                                    .orElseThrow()
                                                    .idleSeconds())
                                            .isEqualTo(1);
                                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                    assertThat(script.flow(CLIENT, VIP, TCP)
                                                    .orElseThrow()
                                                    .idleSeconds())
                                            .isZero();
                                    assertThat(script.flow(TARGET, CLIENT, TCP)
                                                    .orElseThrow()
                                                    .idleSeconds())
                                            .isZero();
                                })
                        .atAllHooks(),
                Row.of("a SYN on an established flow changes nothing", script -> {
                    script.handshake();
                    script.setTargets(OTHER_TARGET);
                    script.sendRequest(script.syn(CLIENT, VIP));
                    script.advanceTime(2);
                    script.sendRequest(script.syn(CLIENT, VIP));
                    assertStates(script, State.ESTABLISHED, 0);
                }),
                Row.of(
                        "a SYN on a timed-out flow chooses a new target, and the flow stays until the handshake completes",
                        script -> {
                            script.handshake();
                            script.setTargets(OTHER_TARGET);
                            script.advanceTime(Setup.ESTABLISHED_SECONDS + 1);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            Packet synAck = script.synAck(OTHER_TARGET, CLIENT);
                            script.expectSent(script.fromTarget(synAck), script.returned(synAck));
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(ack)
                                    .ending(TARGET)
                                    .counting(OTHER_TARGET, Count.HANDSHAKES)
                                    .confirming(OTHER_TARGET, Setup.PROXY)
                                    .sent(script.forwarded(ack, OTHER_TARGET));
                        }),
                Row.of("a flow stays alive while one direction has traffic", script -> {
                    script.handshake();
                    script.setTargets(OTHER_TARGET);
                    script.advanceTime(Setup.ESTABLISHED_SECONDS - 100);
                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                    script.advanceTime(101);
                    script.sendRequest(script.syn(CLIENT, VIP));
                }),
                Row.of("data continues a flow that has timed out but was not removed yet", script -> {
                    script.handshake();
                    script.setTargets(OTHER_TARGET);
                    script.advanceTime(Setup.ESTABLISHED_SECONDS + 1);
                    script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                }));
    }

    /** Checks the state of the client's flow in both directions. */
    static void assertStates(PacketScript script, State state, int flags) {
        for (Tables.Flow flow : List.of(
                script.flow(CLIENT, VIP, TCP).orElseThrow(),
                script.flow(TARGET, CLIENT, TCP).orElseThrow())) {
            assertThat(flow.state()).isEqualTo(state);
            assertThat(flow.flags()).isEqualTo(flags);
        }
    }
}
