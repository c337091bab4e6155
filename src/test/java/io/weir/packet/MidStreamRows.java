package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;

/** Test cases for connections that the data path first sees after their handshake, or after one end has closed. */
final class MidStreamRows {

    /** Bits of enum flow_flag. */
    private static final int FIN_CLIENT = 1;

    private static final int FIN_TARGET = 2;
    private static final int CLOSED_BY_TARGET = 16;

    /** The acknowledgment number that covers the client's SYN (1), three data bytes (3) and FIN (1). */
    private static final int ACK_AFTER_FIN = PacketScript.CLIENT_ISN + 5;

    private MidStreamRows() {}

    static List<Row> all() {
        return List.of(
                waitsForUpgrade("round robin", Pooling.of(Flag.ROUND_ROBIN.bit())),
                waitsForUpgrade("least connections", Pooling.of(Flag.LEAST.bit())),
                waitsForUpgrade("stored persistence", Pooling.NONE.withPersistence(32, 128)),
                waitsForUpgrade("a connection limit", Pooling.NONE.withLimits(Map.of(TARGET, 5))),
                waitsForUpgrade("retries", Pooling.NONE.withRetries(1)),
                delaysDrainBriefly("RST", RST),
                delaysDrainBriefly("ACK", ACK),
                delaysDrainBriefly("FIN", FIN | ACK),
                Row.of("during an upgrade, a listener that selects by hash still picks up connections", script -> {
                            ExpiryTimer.pauseExpiry(script, 30);
                            adopt(script, ACK);
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("a connection picked up by its client's FIN closes with the target's FIN", script -> {
                            adopt(script, FIN | ACK);
                            Packet fin = ackOfClientFin(script, FIN | ACK);
                            script.expectSent(script.fromTarget(fin).confirming(TARGET), script.returned(fin));
                            FlowRows.assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                            script.setTargets(OTHER_TARGET);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .ending(TARGET)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("a connection picked up by its client's FIN also ends by a target's FIN at egress", script -> {
                            adopt(script, FIN | ACK);
                            Packet fin = ackOfClientFin(script, FIN | ACK);
                            script.expectSent(script.fromTarget(fin).confirming(TARGET), script.returned(fin));
                            FlowRows.assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                        })
                        .at(Hook.EGRESS),
                Row.of("a connection picked up by its client's FIN continues half closed", script -> {
                            adopt(script, FIN | ACK);
                            Packet data = ackOfClientFin(script, ACK);
                            script.expectSent(script.fromTarget(data).confirming(TARGET), script.returned(data));
                            FlowRows.assertStates(script, State.ESTABLISHED, FIN_CLIENT);
                            script.sendReply(ackOfClientFin(script, FIN | ACK));
                            FlowRows.assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("a FIN before the target's first reply on a picked-up connection is recorded", script -> {
                            adopt(script, ACK);
                            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.PICKED_UP_FIN);
                            Packet fin = script.tcp(
                                    TARGET, CLIENT, FIN | ACK); // this FIN does not acknowledge the client's FIN
                            script.expectSent(script.fromTarget(fin).confirming(TARGET), script.returned(fin));
                            FlowRows.assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                            script.sendReply(ackOfClientFin(script, ACK));
                            FlowRows.assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("a target's FIN that confirms a picked-up connection also closes its side", script -> {
                            adopt(script, ACK);
                            Packet fin = script.tcp(TARGET, CLIENT, FIN | ACK);
                            script.expectSent(script.fromTarget(fin).confirming(TARGET), script.returned(fin));
                            FlowRows.assertStates(script, State.ESTABLISHED, FIN_TARGET);
                            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                            FlowRows.assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("a client's FIN that completes the handshake also closes its side", script -> {
                            HandshakeRows.startHandshake(script);
                            Packet fin = script.tcp(CLIENT, VIP, FIN | ACK);
                            script.fromClient(fin)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sent(script.forwarded(fin));
                            FlowRows.assertStates(script, State.ESTABLISHED, FIN_CLIENT);
                            script.sendReply(ackOfClientFin(script, FIN | ACK));
                            FlowRows.assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                        })
                        .atAllHooks(),
                Row.of("an RST without a connection leaves no lasting state", script -> {
                            Packet reset = script.tcp(CLIENT, VIP, RST);
                            script.fromClient(reset)
                                    .withReason(Reason.PICKED_UP)
                                    .sent(script.forwarded(reset));
                            script.fromClient(reset).sent(script.forwarded(reset));
                            assertThat(script.flow(CLIENT, VIP, TCP)).isEmpty();
                            script.advanceTime(Setup.SYN_SECONDS + 1);
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .counting(Reason.PICKED_UP));
    }

    private static Row waitsForUpgrade(String feature, Pooling pooling) {
        return Row.of("with " + feature + ", a connection is not picked up until an upgrade has finished", script -> {
                    PoolRows.setPool(script, pooling, TARGET);
                    ExpiryTimer.pauseExpiry(script, 30);
                    script.fromClient(script.tcp(CLIENT, VIP, ACK)).dropped(Reason.FLOW_PENDING);
                    ExpiryTimer.pauseExpiry(script, -1);
                    adopt(script, ACK);
                })
                .counting(Reason.FLOW_PENDING, Reason.PICKED_UP);
    }

    private static Row delaysDrainBriefly(String packet, int flags) {
        return Row.of("a stray " + packet + " that the target ignores delays a drain by three seconds", script -> {
                    adopt(script, flags);
                    script.advanceTime(2.5);
                    assertThat(script.path().halfOpenForDrain(TARGET)).isOne();
                    script.advanceTime(1);
                    assertThat(script.halfOpen(CLIENT, VIP, TCP)).isPresent();
                    assertThat(script.path().halfOpenForDrain(TARGET)).isZero();
                })
                .counting(Reason.PICKED_UP);
    }

    private static void adopt(PacketScript script, int flags) {
        Packet packet = script.tcp(CLIENT, VIP, flags);
        script.fromClient(packet).withReason(Reason.PICKED_UP).sent(script.forwarded(packet));
        Tables.HalfOpen halfOpen = script.halfOpen(CLIENT, VIP, TCP).orElseThrow();
        boolean hasFin = (flags & FIN) != 0;
        assertThat(halfOpen.state()).isEqualTo(hasFin ? State.PICKED_UP_FIN : State.PICKED_UP);
        assertThat(halfOpen.acknowledgment()).isEqualTo(hasFin ? ACK_AFTER_FIN : 0);
    }

    /** A target's packet that acknowledges the client's FIN. */
    private static Packet ackOfClientFin(PacketScript script, int flags) {
        return script.tcp(TARGET, CLIENT, flags, PacketScript.TARGET_ISN + 1, ACK_AFTER_FIN);
    }
}
