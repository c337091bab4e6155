package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.util.List;

/**
 * Test cases in which a client reuses a source port while the target still has an old connection from that port. The
 * old connection may have gone through Weir, or directly to the target.
 */
final class DirectRows {

    private static final int DIRECT_ISN = 777;

    private DirectRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a target in TIME-WAIT gets the client's RST and then its next SYN", story -> {
                            for (int flags : new int[] {ACK, FIN | ACK}) {
                                synToVip(story);
                                story.answers(bare(story, TARGET, CLIENT, flags));
                                story.asks(bare(story, CLIENT, VIP, RST));
                            }
                            story.handshake();
                        })
                        .everywhere(),
                Row.of("a resent SYN keeps its target in TIME-WAIT if the client's RST is lost", story -> {
                    Packet syn = synToVip(story);
                    story.answers(bare(story, TARGET, CLIENT, ACK));
                    story.weights(TARGET, OTHER_TARGET);
                    story.asks(syn);
                }),
                Row.of("the ACK of a direct connection is not translated, and the next SYN goes elsewhere", story -> {
                            direct(story, bare(story, CLIENT, TARGET, ACK));
                            story.later(Setup.SYN_SECONDS + 1);
                            Packet syn = synToVip(story);
                            story.target(bare(story, TARGET, CLIENT, ACK)).passed(Reason.NOT_SERVICE);
                            story.weights(TARGET, OTHER_TARGET);
                            story.client(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(story.forwarded(syn, OTHER_TARGET));
                        })
                        .everywhere()
                        .counting(Reason.NOT_SERVICE),
                Row.of("the ACK of this host's own direct connection is not translated", story -> {
                            try (SocketChannel own = SocketChannel.open()) {
                                own.bind(address(story, OWN_TARGET)).configureBlocking(false);
                                own.connect(address(story, TARGET));
                                Packet syn = story.syn(OWN_TARGET, VIP);
                                story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                                story.target(bare(story, TARGET, OWN_TARGET, ACK))
                                        .passed(Reason.NOT_SERVICE);
                            } catch (IOException failed) {
                                throw new UncheckedIOException(failed);
                            }
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("a direct connection that the client has reset is forgotten", story -> {
                            direct(story, directSyn(story));
                            direct(story, bare(story, CLIENT, TARGET, RST));
                            synToVip(story);
                            story.answers(bare(story, TARGET, CLIENT, ACK));
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("a direct SYN ends a flow that its target has closed", story -> {
                            story.handshake();
                            story.later(2);
                            story.answers(story.tcp(TARGET, CLIENT, RST));
                            story.client(directSyn(story)).ending(TARGET).passed(Reason.NOT_SERVICE);
                            story.target(directSynAck(story)).passed(Reason.NOT_SERVICE);
                        })
                        .everywhere()
                        .counting(Reason.NOT_SERVICE),
                Row.of("a direct SYN ends an open flow only when the target accepts that SYN", story -> {
                            story.handshake();
                            direct(story, directSyn(story));
                            story.answers(bare(story, TARGET, CLIENT, ACK));
                            story.answers(story.synAck(TARGET, CLIENT));
                            FlowRows.assertStates(story, State.ESTABLISHED, 0);
                            story.target(directSynAck(story)).ending(TARGET).passed(Reason.NOT_SERVICE);
                            assertThat(story.flow(TARGET, CLIENT, TCP)).isEmpty();
                        })
                        .everywhere()
                        .counting(Reason.NOT_SERVICE),
                Row.of("a forged direct SYN with a forged answer ends no flow", story -> {
                            story.handshake();
                            direct(story, directSyn(story));
                            Packet forged = directSynAck(story);
                            story.here(Side.CLIENTS, forged)
                                    .noting(Reason.REPLY_UNPROVEN)
                                    .sent(story.returned(forged));
                            FlowRows.assertStates(story, State.ESTABLISHED, 0);
                        })
                        .counting(Reason.NOT_SERVICE, Reason.REPLY_UNPROVEN));
    }

    private static InetSocketAddress address(Story story, Role role) {
        return new InetSocketAddress(role.address(story.family()).toString(), role.port());
    }

    private static Packet synToVip(Story story) {
        Packet syn = story.syn(CLIENT, VIP);
        story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
        return syn;
    }

    private static void direct(Story story, Packet packet) {
        story.client(packet).passed(Reason.NOT_SERVICE);
    }

    private static Packet directSyn(Story story) {
        return story.tcp(CLIENT, TARGET, SYN, DIRECT_ISN, 0);
    }

    private static Packet directSynAck(Story story) {
        return story.tcp(TARGET, CLIENT, SYN | ACK, 5, DIRECT_ISN + 1);
    }

    /** Returns a TCP segment without data. Its sequence numbers do not belong to the connection under test. */
    private static Packet bare(Story story, Role from, Role to, int flags) {
        return Packet.between(
                story.family(),
                from,
                to,
                new Transport.Tcp(from.port(), to.port(), flags, 99_000, 88_000, new byte[0], new byte[0]));
    }
}
