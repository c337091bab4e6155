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
 * would wrongly expire. The tests exaggerate the skew to two seconds.
 */
final class ClockRows {

    private static final double SKEW_SECONDS = -2;

    private ClockRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a UDP flow with a timestamp one tick in the future keeps its target", script -> {
                    script.establishUdp();
                    script.setTargets(OTHER_TARGET);
                    script.advanceTime(SKEW_SECONDS);
                    script.sendRequest(script.udp(CLIENT, VIP));
                }),
                Row.of("a half-open UDP flow with a timestamp one tick in the future keeps its target", script -> {
                    script.sendRequest(script.udp(CLIENT, VIP));
                    script.setTargets(OTHER_TARGET);
                    script.advanceTime(SKEW_SECONDS);
                    script.sendRequest(script.udp(CLIENT, VIP));
                    assertThat(script.halfOpen(CLIENT, VIP, UDP)).isPresent();
                }),
                Row.of("a retransmitted SYN keeps its target if the clock is one tick behind", script -> {
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Counters.Count.SYNS).sent(script.forwarded(syn));
                    script.setTargets(OTHER_TARGET);
                    script.advanceTime(SKEW_SECONDS);
                    script.sendRequest(syn);
                }),
                Row.of("a SYN continues a flow whose timestamp is one tick in the future", script -> {
                    script.handshake();
                    script.setTargets(OTHER_TARGET);
                    script.advanceTime(SKEW_SECONDS);
                    script.sendRequest(script.syn(CLIENT, VIP));
                    script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                }));
    }
}
