package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;

/**
 * Test cases for clock skew. The clocks of two CPUs can differ by one tick, so a timestamp that another CPU has just
 * written can be in the future. An unsigned 32-bit subtraction would then give an age of 49 days, and the table entry
 * would wrongly expire.
 */
final class ClockRows {

    private static final double AHEAD = -2;

    private ClockRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a UDP flow with a timestamp one tick in the future keeps its target", story -> {
                    story.exchange();
                    story.weights(OTHER_TARGET);
                    story.later(AHEAD);
                    story.asks(story.udp(CLIENT, VIP));
                }),
                Row.of("a half-open UDP flow with a timestamp one tick in the future keeps its target", story -> {
                    story.asks(story.udp(CLIENT, VIP));
                    story.weights(OTHER_TARGET);
                    story.later(AHEAD);
                    story.asks(story.udp(CLIENT, VIP));
                    assertThat(story.halfOpen(CLIENT, VIP, UDP)).isPresent();
                }),
                Row.of("a retransmitted SYN keeps its target if the clock is one tick behind", story -> {
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(Counters.Count.SYNS).sent(story.forwarded(syn));
                    story.weights(OTHER_TARGET);
                    story.later(AHEAD);
                    story.asks(syn);
                }),
                Row.of("a SYN continues a flow whose timestamp is one tick in the future", story -> {
                    story.handshake();
                    story.weights(OTHER_TARGET);
                    story.later(AHEAD);
                    story.asks(story.syn(CLIENT, VIP));
                    story.asks(story.tcp(CLIENT, VIP, ACK));
                }));
    }
}
