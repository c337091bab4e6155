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
                Row.of("data goes both ways", story -> {
                            story.handshake();
                            for (int i = 0; i < 3; i++) {
                                story.asks(story.tcp(CLIENT, VIP, ACK));
                                story.answers(story.tcp(TARGET, CLIENT, ACK));
                            }
                        })
                        .everywhere(),
                Row.of("an established flow keeps its target when weights change or all targets are gone", story -> {
                    story.handshake();
                    story.weights(OTHER_TARGET);
                    story.asks(story.tcp(CLIENT, VIP, ACK));
                    story.weights();
                    story.later(2);
                    story.asks(story.tcp(CLIENT, VIP, ACK));
                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                }),
                Row.of("the next packet in either direction updates the timestamp after a second of silence", story -> {
                            story.handshake();
                            story.later(0.5);
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            story.later(1);
                            assertThat(story.flow(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .idle())
                                    .isEqualTo(1);
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                            assertThat(story.flow(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .idle())
                                    .isZero();
                            assertThat(story.flow(TARGET, CLIENT, TCP)
                                            .orElseThrow()
                                            .idle())
                                    .isZero();
                        })
                        .everywhere(),
                Row.of("a SYN on an established flow changes nothing", story -> {
                    story.handshake();
                    story.weights(OTHER_TARGET);
                    story.asks(story.syn(CLIENT, VIP));
                    story.later(2);
                    story.asks(story.syn(CLIENT, VIP));
                    assertStates(story, State.ESTABLISHED, 0);
                }),
                Row.of(
                        "a SYN on a timed-out flow chooses a new target, and the flow stays until the handshake completes",
                        story -> {
                            story.handshake();
                            story.weights(OTHER_TARGET);
                            story.later(Setup.ESTABLISHED_SECONDS + 1);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(story.forwarded(syn, OTHER_TARGET));
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                            Packet synAck = story.synAck(OTHER_TARGET, CLIENT);
                            story.leaves(story.target(synAck), story.returned(synAck));
                            Packet ack = story.tcp(CLIENT, VIP, ACK);
                            story.client(ack)
                                    .ending(TARGET)
                                    .counting(OTHER_TARGET, Count.HANDSHAKES)
                                    .confirming(OTHER_TARGET, Setup.PROXY)
                                    .sent(story.forwarded(ack, OTHER_TARGET));
                        }),
                Row.of("a flow stays alive while one direction has traffic", story -> {
                    story.handshake();
                    story.weights(OTHER_TARGET);
                    story.later(Setup.ESTABLISHED_SECONDS - 100);
                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                    story.later(101);
                    story.asks(story.syn(CLIENT, VIP));
                }),
                Row.of("data continues a flow that has timed out but was not removed yet", story -> {
                    story.handshake();
                    story.weights(OTHER_TARGET);
                    story.later(Setup.ESTABLISHED_SECONDS + 1);
                    story.asks(story.tcp(CLIENT, VIP, ACK));
                    story.answers(story.tcp(TARGET, CLIENT, ACK));
                }));
    }

    /** Checks the state of the client's flow in both directions. */
    static void assertStates(Story story, State state, int flags) {
        for (Tables.Flow flow : List.of(
                story.flow(CLIENT, VIP, TCP).orElseThrow(),
                story.flow(TARGET, CLIENT, TCP).orElseThrow())) {
            assertThat(flow.state()).isEqualTo(state);
            assertThat(flow.flags()).isEqualTo(flags);
        }
    }
}
