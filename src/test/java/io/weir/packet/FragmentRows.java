package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NARROW_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for fragmented datagrams, where only the first fragment contains the ports. */
final class FragmentRows {

    private static final int PIECE = 512;
    private static final int REMEMBERED_SECONDS = 60;

    private FragmentRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("all fragments of a client's datagram go to one target", story -> {
                    Packet datagram = story.udp(CLIENT, VIP, 1400);
                    sentInPieces(story, datagram);
                    assertThat(story.halfOpen(CLIENT, VIP, UDP).orElseThrow().state())
                            .as("later fragments do not count as a second datagram")
                            .isEqualTo(State.UDP_NEW);
                }),
                Row.of("all fragments of a datagram of a confirmed flow go to its target", story -> {
                    story.exchange();
                    story.weights(Role.OTHER_TARGET);
                    sentInPieces(story, story.udp(CLIENT, VIP, 1400));
                }),
                Row.of("all fragments of a target's datagram come from the VIP", story -> {
                            story.exchange();
                            Packet datagram = story.udp(TARGET, CLIENT, 1400);
                            List<Packet> expected = datagram.outOf(VIP).pieces(PIECE);
                            List<Packet> pieces = datagram.pieces(PIECE);
                            for (int i = 0; i < pieces.size(); i++) {
                                Packet out = expected.get(i);
                                story.leaves(
                                        story.target(pieces.get(i)),
                                        story.hook() == Hook.EGRESS ? out : out.routed(Side.CLIENTS, CLIENT));
                            }
                        })
                        .everywhere(),
                Row.of(
                                "if some fragments exceed the path MTU, all go to the stack, which may reassemble them",
                                story -> {
                                    story.weights(NARROW_TARGET);
                                    Packet datagram = story.udp(CLIENT, VIP, 1600);
                                    List<Packet> translated =
                                            datagram.toward(NARROW_TARGET).pieces(Side.NARROW.mtu());
                                    List<Packet> pieces = datagram.pieces(Side.NARROW.mtu());
                                    for (int i = 0; i < pieces.size(); i++) {
                                        story.client(pieces.get(i)).rewritten(Reason.MTU_EXCEEDED, translated.get(i));
                                    }
                                })
                        .in(Family.V4)
                        .counting(Reason.MTU_EXCEEDED),
                Row.of("a late fragmented reply confirms the flow with its first fragment", story -> {
                            story.asks(story.udp(CLIENT, VIP));
                            story.later(1.1);
                            Packet datagram = story.udp(TARGET, CLIENT, 1000);
                            Packet first = datagram.pieces(PIECE).getFirst();
                            Packet out = datagram.outOf(VIP).pieces(PIECE).getFirst();
                            story.leaves(
                                    story.target(first).confirming(TARGET),
                                    story.hook() == Hook.EGRESS ? out : out.routed(Side.CLIENTS, CLIENT));
                        })
                        .everywhere(),
                Row.of("a later fragment whose first one was not seen passes", story -> {
                            Packet datagram = story.udp(CLIENT, VIP, 1400);
                            story.here(Side.CLIENTS, datagram.pieces(PIECE).get(1))
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                            story.here(Side.CLIENTS, datagram.pieces(PIECE).getLast())
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                        })
                        .everywhere()
                        .counting(Reason.FRAGMENT_UNKNOWN),
                Row.of("a later fragment that comes before the first one is queued", story -> {
                            story.path().openLine();
                            Packet early =
                                    story.udp(CLIENT, VIP, 1400).pieces(PIECE).get(1);
                            story.client(early).waiting();
                            Packet reply = story.udp(TARGET, CLIENT, 1400)
                                    .pieces(PIECE)
                                    .get(1);
                            story.at(story.hook().forClients(), Side.SERVERS, reply.frame())
                                    .waiting();
                        })
                        .counting(Reason.FRAGMENT_EARLY),
                Row.of("all fragments of a datagram that is not ours pass for the same reason", story -> {
                            story.path().openLine();
                            for (Packet piece :
                                    story.udp(CLIENT, OTHER_VIP, 1400).pieces(PIECE)) {
                                story.here(Side.CLIENTS, piece).passed(Reason.NOT_SERVICE);
                            }
                        })
                        .everywhere()
                        .counting(Reason.NOT_SERVICE),
                Row.of("all fragments of a datagram that no target can take are dropped", story -> {
                            story.weights();
                            for (Packet piece : story.udp(CLIENT, VIP, 1400).pieces(PIECE)) {
                                story.client(piece).dropped(Reason.NO_TARGET);
                            }
                        })
                        .counting(Reason.NO_TARGET),
                Row.of("a fragment of another datagram is not matched to this one", story -> {
                            Packet datagram = story.udp(CLIENT, VIP, 1400);
                            Packet first = datagram.pieces(PIECE).getFirst();
                            story.client(first)
                                    .sent(datagram.toward(TARGET)
                                            .pieces(PIECE)
                                            .getFirst()
                                            .routed(Side.SERVERS, TARGET));
                            story.client(datagram.withIdentification(0x4321)
                                            .pieces(PIECE)
                                            .get(1))
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                            story.client(datagram.outOf(Role.OTHER_CLIENT)
                                            .pieces(PIECE)
                                            .get(1))
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                        })
                        .counting(Reason.FRAGMENT_UNKNOWN),
                Row.of("a first fragment is forgotten after a minute", story -> {
                            Packet datagram = story.udp(CLIENT, VIP, 1400);
                            List<Packet> expected = datagram.toward(TARGET).pieces(PIECE);
                            story.client(datagram.pieces(PIECE).get(0))
                                    .sent(expected.get(0).routed(Side.SERVERS, TARGET));
                            story.later(REMEMBERED_SECONDS - 1);
                            story.client(datagram.pieces(PIECE).get(1))
                                    .sent(expected.get(1).routed(Side.SERVERS, TARGET));
                            story.later(1.5);
                            story.client(datagram.pieces(PIECE).get(2)).passed(Reason.FRAGMENT_UNKNOWN);
                        })
                        .counting(Reason.FRAGMENT_UNKNOWN),
                Row.of("fragments of protocols that are not balanced pass", story -> {
                            Packet piece = story.udp(CLIENT, VIP)
                                    .with(new Transport.Raw(story.v4() ? 47 : 50, new byte[64]))
                                    .as(new Packet.Piece(64, true));
                            story.here(Side.CLIENTS, piece).passed(Reason.PROTOCOL);
                        })
                        .everywhere()
                        .counting(Reason.PROTOCOL));
    }

    private static void sentInPieces(Story story, Packet datagram) {
        List<Packet> expected = datagram.toward(TARGET).pieces(PIECE);
        List<Packet> pieces = datagram.pieces(PIECE);
        for (int i = 0; i < pieces.size(); i++) {
            story.client(pieces.get(i)).sent(expected.get(i).routed(Side.SERVERS, TARGET));
        }
    }
}
