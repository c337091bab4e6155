package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;

/**
 * Checks that a table entry does not expire if its timestamp is slightly in the future.
 *
 * <p>Such timestamps occur because the clocks of two CPUs can differ by one tick. The entry's age is then negative, and
 * would look like 49 days as an unsigned 32-bit number. The tests exaggerate the skew to two seconds.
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
