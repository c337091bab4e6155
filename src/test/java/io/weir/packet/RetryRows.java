// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.packet.Counters.Count;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import java.util.HexFormat;
import java.util.List;

/** Test cases for retrying a SYN at another target when the first target refuses it or does not answer. */
final class RetryRows {

    private static final byte[] OPTIONS = HexFormat.of().parseHex("020405b40402080a000000070000000001030307");

    private RetryRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a refusal becomes the client's SYN with its options, which goes to another target", script -> {
                            sendFirstSyn(script, 1);
                            expectRefusalBy(script, TARGET);
                            expectRetryAt(script, OTHER_TARGET);
                            PoolRows.sendSynAck(script, CLIENT.port(), OTHER_TARGET);
                            PoolRows.sendAck(script, CLIENT.port(), OTHER_TARGET);
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                Row.of("the refusal of a target on this host is kept from the client too", script -> {
                            sendFirstSyn(script, 1);
                            expectRefusalBy(script, TARGET);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.SYN_REFUSED),
                Row.of("no target is tried twice, and the last refusal reaches the client", script -> {
                            sendFirstSyn(script, 2);
                            expectRefusalBy(script, TARGET);
                            expectRetryAt(script, OTHER_TARGET);
                            script.configure(setup -> Pooling.withRotation(setup, TARGET, OTHER_TARGET, THIRD_TARGET));
                            expectRefusalBy(script, OTHER_TARGET);
                            expectRetryAt(script, THIRD_TARGET);
                            expectRefusalForwarded(script, THIRD_TARGET);
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                Row.of("without another target, the client gets the refusal", script -> {
                            sendFirstSyn(script, 3);
                            script.configure(setup -> Pooling.withRotation(setup, TARGET));
                            expectRefusalBy(script, TARGET);
                            script.sendRequest(syn(script));
                            expectRefusalForwarded(script, TARGET);
                        })
                        .counting(Reason.SYN_REFUSED),
                Row.of(
                                "a SYN retransmitted after a timeout goes to another target, but a duplicate does not",
                                script -> {
                                    sendFirstSyn(script, 1);
                                    script.sendRequest(syn(script));
                                    script.advanceTime(1);
                                    retryStep(script, OTHER_TARGET)
                                            .counting(TARGET, Count.HANDSHAKE_TIMEOUTS)
                                            .sent(script.forwarded(syn(script), OTHER_TARGET));
                                })
                        .counting(Reason.RETRIED),
                keepsTargetAfterOneLostPacket("stored", Pooling.NONE.withPersistence(32, 128)),
                keepsTargetAfterOneLostPacket("hashed", Pooling.of(Flag.PERSISTENT.bit())),
                Row.of("a retransmitted SYN keeps its target after a SYN-ACK", script -> {
                    sendFirstSyn(script, 1);
                    PoolRows.sendSynAck(script, CLIENT.port(), TARGET);
                    script.advanceTime(1);
                    script.sendRequest(syn(script));
                }),
                Row.of("a router's error about the SYN counts as a refusal", script -> {
                            sendFirstSyn(script, 1);
                            Transport error = new Transport.Icmp(
                                    script.family(),
                                    script.isV4() ? 3 : 1,
                                    script.isV4() ? 1 : 3,
                                    0,
                                    syn(script).withDestination(TARGET).ipBytes());
                            script.fromTarget(Packet.between(script.family(), SERVER_ROUTER, CLIENT, error))
                                    .counting(TARGET, Count.HANDSHAKE_RESETS)
                                    .replied(Reason.SYN_REFUSED, syn(script).frame());
                            expectRetryAt(script, OTHER_TARGET);
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                Row.of("if the copy of the SYN is gone, the client's retransmission goes to another target", script -> {
                            sendFirstSyn(script, 1);
                            Pooling.clearExceptPersistence(script.path().objects());
                            script.fromTarget(refusal(script, TARGET))
                                    .counting(TARGET, Count.HANDSHAKE_RESETS)
                                    .dropped(Reason.SYN_REFUSED);
                            expectRetryAt(script, OTHER_TARGET);
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED));
    }

    private static Row keepsTargetAfterOneLostPacket(String kind, Pooling persistence) {
        return Row.of("with " + kind + " persistence, only the second retransmitted SYN changes the target", script -> {
                    sendFirstSyn(script, persistence.withRetries(1));
                    script.advanceTime(1);
                    script.sendRequest(syn(script));
                    script.advanceTime(1);
                    retryStep(script, OTHER_TARGET)
                            .counting(TARGET, Count.HANDSHAKE_TIMEOUTS)
                            .sent(script.forwarded(syn(script), OTHER_TARGET));
                })
                .counting(Reason.RETRIED);
    }

    static Packet syn(PacketScript script) {
        return script.syn(CLIENT, VIP)
                .withIdentification(0)
                .with(new Tcp(CLIENT.port(), VIP.port(), SYN, PacketScript.CLIENT_ISN, 0, OPTIONS, new byte[0]));
    }

    /** Makes the data path forward a SYN to TARGET. Then adds OTHER_TARGET to the group, so that a retry can use it. */
    private static void sendFirstSyn(PacketScript script, int retries) {
        sendFirstSyn(script, Pooling.NONE.withRetries(retries));
    }

    static void sendFirstSyn(PacketScript script, Pooling options) {
        script.path().disableChecksumOffload(true);
        PoolRows.setPool(script, options, TARGET);
        script.fromClient(syn(script)).counting(Count.SYNS).sent(script.forwarded(syn(script)));
        script.configure(setup -> Pooling.withRotation(setup, TARGET, OTHER_TARGET));
    }

    private static Packet refusal(PacketScript script, Role target) {
        return script.tcp(target, CLIENT, RST | ACK, 0, PacketScript.CLIENT_ISN + 1);
    }

    static void expectRefusalBy(PacketScript script, Role target) {
        script.fromTarget(refusal(script, target))
                .counting(target, Count.HANDSHAKE_RESETS)
                .replied(Reason.SYN_REFUSED, syn(script).frame());
    }

    private static void expectRefusalForwarded(PacketScript script, Role target) {
        script.fromTarget(refusal(script, target))
                .counting(target, Count.HANDSHAKE_RESETS)
                .sent(script.returned(refusal(script, target)));
    }

    static Step retryStep(PacketScript script, Role target) {
        return script.fromClient(syn(script)).withReason(Reason.RETRIED).counting(target, Count.SYNS);
    }

    static void expectRetryAt(PacketScript script, Role target) {
        retryStep(script, target).sent(script.forwarded(syn(script), target));
    }
}
