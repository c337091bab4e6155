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
                Row.of("a refusal becomes the client's SYN with its options, which goes to another target", story -> {
                            begins(story, 1);
                            isRefusedBy(story, TARGET);
                            movesTo(story, OTHER_TARGET);
                            PoolRows.accepts(story, CLIENT.port(), OTHER_TARGET);
                            PoolRows.completes(story, CLIENT.port(), OTHER_TARGET);
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                Row.of("the refusal of a target on this host is kept from the client too", story -> {
                            begins(story, 1);
                            isRefusedBy(story, TARGET);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.SYN_REFUSED),
                Row.of("no target is tried twice, and the last refusal reaches the client", story -> {
                            begins(story, 2);
                            isRefusedBy(story, TARGET);
                            movesTo(story, OTHER_TARGET);
                            story.node(setup -> Pooling.inTurns(setup, TARGET, OTHER_TARGET, THIRD_TARGET));
                            isRefusedBy(story, OTHER_TARGET);
                            movesTo(story, THIRD_TARGET);
                            refusalReachesClient(story, THIRD_TARGET);
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                Row.of("without another target, the client gets the refusal", story -> {
                            begins(story, 3);
                            story.node(setup -> Pooling.inTurns(setup, TARGET));
                            isRefusedBy(story, TARGET);
                            story.asks(syn(story));
                            refusalReachesClient(story, TARGET);
                        })
                        .counting(Reason.SYN_REFUSED),
                Row.of(
                                "a SYN retransmitted after a timeout goes to another target, but a duplicate does not",
                                story -> {
                                    begins(story, 1);
                                    story.asks(syn(story));
                                    story.later(1);
                                    retried(story, OTHER_TARGET)
                                            .counting(TARGET, Count.HANDSHAKE_TIMEOUTS)
                                            .sent(story.forwarded(syn(story), OTHER_TARGET));
                                })
                        .counting(Reason.RETRIED),
                keepsTargetAfterOneLostPacket("stored", Pooling.NONE.storing(32, 128)),
                keepsTargetAfterOneLostPacket("hashed", Pooling.of(Flag.PERSISTENT.bit())),
                Row.of("a retransmitted SYN keeps its target after a SYN-ACK", story -> {
                    begins(story, 1);
                    PoolRows.accepts(story, CLIENT.port(), TARGET);
                    story.later(1);
                    story.asks(syn(story));
                }),
                Row.of("a router's error about the SYN counts as a refusal", story -> {
                            begins(story, 1);
                            Transport error = new Transport.Icmp(
                                    story.family(),
                                    story.v4() ? 3 : 1,
                                    story.v4() ? 1 : 3,
                                    0,
                                    syn(story).toward(TARGET).network());
                            story.target(Packet.between(story.family(), SERVER_ROUTER, CLIENT, error))
                                    .counting(TARGET, Count.HANDSHAKE_RESETS)
                                    .answered(Reason.SYN_REFUSED, syn(story).frame());
                            movesTo(story, OTHER_TARGET);
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                Row.of("if the copy of the SYN is gone, the client's retransmission goes to another target", story -> {
                            begins(story, 1);
                            Pooling.forgetAllButClients(story.path().objects());
                            story.target(refusal(story, TARGET))
                                    .counting(TARGET, Count.HANDSHAKE_RESETS)
                                    .dropped(Reason.SYN_REFUSED);
                            movesTo(story, OTHER_TARGET);
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED));
    }

    private static Row keepsTargetAfterOneLostPacket(String kind, Pooling persistence) {
        return Row.of("with " + kind + " persistence, only the second retransmitted SYN changes the target", story -> {
                    begins(story, persistence.withRetries(1));
                    story.later(1);
                    story.asks(syn(story));
                    story.later(1);
                    retried(story, OTHER_TARGET)
                            .counting(TARGET, Count.HANDSHAKE_TIMEOUTS)
                            .sent(story.forwarded(syn(story), OTHER_TARGET));
                })
                .counting(Reason.RETRIED);
    }

    static Packet syn(Story story) {
        return story.syn(CLIENT, VIP)
                .withIdentification(0)
                .with(new Tcp(CLIENT.port(), VIP.port(), SYN, Story.CLIENT_ISN, 0, OPTIONS, new byte[0]));
    }

    /** Makes the data path forward a SYN to TARGET. Then adds OTHER_TARGET to the group, so that a retry can use it. */
    private static void begins(Story story, int retries) {
        begins(story, Pooling.NONE.withRetries(retries));
    }

    private static void begins(Story story, Pooling options) {
        story.path().forgetSums(true);
        PoolRows.pool(story, options, TARGET);
        story.client(syn(story)).counting(Count.SYNS).sent(story.forwarded(syn(story)));
        story.node(setup -> Pooling.inTurns(setup, TARGET, OTHER_TARGET));
    }

    private static Packet refusal(Story story, Role target) {
        return story.tcp(target, CLIENT, RST | ACK, 0, Story.CLIENT_ISN + 1);
    }

    private static void isRefusedBy(Story story, Role target) {
        story.target(refusal(story, target))
                .counting(target, Count.HANDSHAKE_RESETS)
                .answered(Reason.SYN_REFUSED, syn(story).frame());
    }

    private static void refusalReachesClient(Story story, Role target) {
        story.target(refusal(story, target))
                .counting(target, Count.HANDSHAKE_RESETS)
                .sent(story.returned(refusal(story, target)));
    }

    private static Step retried(Story story, Role target) {
        return story.client(syn(story)).noting(Reason.RETRIED).counting(target, Count.SYNS);
    }

    private static void movesTo(Story story, Role target) {
        retried(story, target).sent(story.forwarded(syn(story), target));
    }
}
