// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.ProxyProtocolRows.DATA;
import static io.weir.packet.ProxyProtocolRows.FIRST;
import static io.weir.packet.ProxyProtocolRows.NOTHING;
import static io.weir.packet.ProxyProtocolRows.TIMESTAMP;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Story.TARGET_ISN;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.packet.Counters.Count;
import io.weir.packet.ProxyProtocolRows.Headed;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Test cases for guard probes, which keep clients from bypassing the PROXY header.
 *
 * <p>After a target has closed its socket, a client's packet could open a new connection there without Weir's PROXY
 * header. So if the socket may be closed, the data path does not forward the packet. It sends a guard probe instead: an
 * empty SYN-ACK that tests whether the connection still exists.
 */
final class ProxyGuardRows {

    private ProxyGuardRows() {}

    static List<Row> all() {
        return Stream.of(resets(), closes(), unconfirmed())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> resets() {
        return List.of(
                row("after a client's RST only guard probes reach the target, for any sequence number", story -> {
                    opened(story).asks(request(story, RST, FIRST, NOTHING));
                    expectGuardProbe(story, request(story, ACK, FIRST - 28, DATA));
                    story.later(2);
                    expectGuardProbe(story, request(story, ACK, FIRST + 1000, DATA));
                    expectGuardProbe(story, request(story, ACK, FIRST, NOTHING));
                    story.asks(request(story, RST, FIRST, NOTHING));
                }),
                row("only the target's own packet, a second after a forged RST, lets data pass again", story -> {
                            opened(story).asks(request(story, RST, FIRST, NOTHING));
                            Packet ack = reply(story, ACK, FIRST);
                            story.answers(ack);
                            expectGuardProbe(story, data(story));
                            story.later(1.1);
                            story.client(ack).noting(Reason.REPLY_UNPROVEN).sent(story.returned(ack));
                            expectGuardProbe(story, data(story));
                            story.answers(ack);
                            story.asks(data(story));
                        })
                        .counting(Reason.HEADER_PENDING, Reason.REPLY_UNPROVEN),
                row("the target's RST is final for a flow with a header", story -> {
                    opened(story).later(2);
                    story.answers(reply(story, RST, FIRST));
                    expectGuardProbe(story, data(story));
                    story.later(2);
                    story.target(reply(story, ACK, FIRST)).dropped(Reason.HEADER_PENDING);
                    expectGuardProbe(story, data(story));
                }),
                row("a client cannot make a second handshake through a flow with a header", story -> {
                    expectGuardProbe(opened(story), request(story, SYN | FIN, 7, NOTHING));
                    story.target(reply(story, SYN | ACK, 8)).dropped(Reason.HEADER_PENDING);
                    expectGuardProbe(story, request(story, ACK, 8, DATA));
                }),
                row("the SYN-ACK of a SYN that was replaced ends the port's earlier flow", story -> {
                    Headed headed = Headed.v2(opened(story)).begins();
                    int length = headed.header().length;
                    story.target(reply(story, SYN | ACK, 8))
                            .ending(TARGET)
                            .sent(story.returned(reply(story, SYN | ACK, 8 + length)));
                    story.client(request(story, ACK, 8, DATA)).dropped(Reason.HEADER_PENDING);
                }));
    }

    private static List<Row> closes() {
        return List.of(
                row("after a close that the client began, its last ACK passes but no data", story -> {
                    opened(story).asks(request(story, FIN | ACK, FIRST, NOTHING));
                    story.asks(request(story, ACK, FIRST - DATA.length, DATA));
                    story.answers(reply(story, FIN | ACK, FIRST + 1));
                    story.asks(request(story, ACK, FIRST + 1, NOTHING));
                    expectGuardProbe(story, data(story));
                }),
                row("a second FIN with another sequence number does not bypass the guard", story -> {
                    opened(story).asks(request(story, FIN | ACK, FIRST, NOTHING));
                    story.asks(request(story, FIN | ACK, FIRST + 1000, NOTHING));
                    story.answers(reply(story, FIN | ACK, FIRST + 1));
                    expectGuardProbe(story, data(story));
                }),
                Row.of("lost data can be retransmitted after both FINs of a flow with a header", story -> {
                    opened(story).asks(request(story, FIN | ACK, FIRST + DATA.length, NOTHING));
                    story.answers(reply(story, FIN | ACK, FIRST));
                    story.asks(data(story));
                }),
                row(
                        "after the target's FIN, data pauses while its socket may be gone and its cookie is valid",
                        story -> {
                            opened(story).later(20);
                            story.answers(reply(story, FIN | ACK, FIRST));
                            story.later(54);
                            story.asks(data(story));
                            story.later(3);
                            expectGuardProbe(story, data(story));
                            expectGuardProbe(story, request(story, ACK, FIRST, NOTHING));
                            story.later(49);
                            story.asks(data(story));
                        }));
    }

    private static List<Row> unconfirmed() {
        return List.of(
                row("a recent replica with a header is probed first, and stays guarded once it is promoted", story -> {
                            shadowed(story);
                            story.target(reply(story, SYN | ACK, 8)).dropped(Reason.HEADER_PENDING);
                            expectGuardProbe(story, data(story));
                            Packet ack = reply(story, ACK, FIRST);
                            story.target(ack).promoting(TARGET).sent(story.returned(ack));
                            story.asks(data(story));
                            story.asks(request(story, RST, FIRST, NOTHING));
                            expectGuardProbe(story, data(story));
                        })
                        .counting(Reason.HEADER_PENDING, Reason.PROMOTED),
                row("if another node gets the guard probe's reply, the retransmission promotes the replica", story -> {
                            expectGuardProbe(shadowed(story), data(story));
                            story.later(0.2);
                            story.client(data(story)).promoting(TARGET).sent(story.forwarded(data(story)));
                        })
                        .counting(Reason.HEADER_PENDING, Reason.PROMOTED),
                row("a flow with a header is guarded even if the table is full", story -> {
                            story.handshake(OTHER_CLIENT, VIP, TARGET);
                            Headed.v2(story).begins().isAccepted().sendsHeader(ACK, NOTHING);
                            Packet ack = reply(story, ACK, FIRST);
                            story.target(ack)
                                    .counting(Count.HANDSHAKES)
                                    .noting(Reason.TABLE_FULL)
                                    .sent(story.returned(ack));
                            story.asks(request(story, RST, FIRST, NOTHING));
                            expectGuardProbe(story, data(story));
                        })
                        .counting(Reason.HEADER_PENDING, Reason.TABLE_FULL)
                        .cramped());
    }

    private static Row row(String sentence, Consumer<Story> story) {
        return Row.of(sentence, story).counting(Reason.HEADER_PENDING);
    }

    private static Story opened(Story story) {
        Headed.v2(story).opens();
        return story;
    }

    private static Story shadowed(Story story) {
        story.forwardBy(Modes.of(Flag.PROXY_V2));
        story.carriedByPeer(TCP);
        return story;
    }

    private static Packet request(Story story, int flags, int sequence, byte[] data) {
        return new Headed(story, NOTHING).request(flags, sequence, TIMESTAMP, data);
    }

    private static Packet data(Story story) {
        return request(story, ACK, FIRST, DATA);
    }

    private static Packet reply(Story story, int flags, int acknowledgment) {
        return story.tcp(TARGET, CLIENT, flags, TARGET_ISN + 1, acknowledgment);
    }

    /** Expects that the packet is replaced by an empty SYN-ACK without options. */
    private static void expectGuardProbe(Story story, Packet packet) {
        int sequence = ((Tcp) packet.transport()).sequence();
        Packet probe = new Headed(story, NOTHING).request(SYN | ACK, sequence, NOTHING, NOTHING);
        story.client(packet).noting(Reason.HEADER_PENDING).sent(story.forwarded(probe.withIdentification(0)));
    }
}
