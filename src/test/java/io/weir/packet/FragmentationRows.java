// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NARROW_TARGET;
import static io.weir.packet.Role.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Crossing.End;
import io.weir.packet.DirectReturnRows.Direct;
import io.weir.packet.Packet.Piece;
import io.weir.stats.Reason;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.stream.Stream;

/** Test cases for fragmenting an IPv4 packet that is too large for its next hop and has no DF flag (RFC 791). */
final class FragmentationRows {

    /**
     * The payload size of a fragment sent to NARROW_TARGET. The MTU of 1,400 leaves 1,380 bytes after the IPv4 header.
     * That number is rounded down to a multiple of 8.
     */
    static final int NARROW_PIECE = 1376;

    /** The payload size of an IPv6 fragment: the minimum MTU, less the IPv6 header and the fragment header. */
    private static final int IPV6_PIECE = 1280 - 40 - 8;

    /** The size of a marker at the start of skb->cb. The marker identifies packets that are being fragmented. */
    private static final int MARK_BYTES = 8;

    private FragmentationRows() {}

    static List<Row> all() {
        return Stream.of(
                        fullNat(),
                        DirectWay.ALL.stream().map(FragmentationRows::direct).toList(),
                        crossFamily())
                .flatMap(List::stream)
                .toList();
    }

    private static Row row(String sentence, Consumer<Story> story) {
        return Row.of(sentence, story).in(Family.V4).counting(Reason.FRAGMENTED);
    }

    private static List<Row> fullNat() {
        return List.of(
                row("in full NAT, a datagram without DF is fragmented if it exceeds the MTU by one byte", story -> {
                    Translated flow = narrow(story);
                    flow.asks(story.udp(CLIENT, VIP, 1400 - 28).withoutDontFragment());
                    isSplit(flow, story.udp(CLIENT, VIP, 1401 - 28).withoutDontFragment());
                }),
                row(
                        "each fragment keeps the identification and the type of service, and the last one may be full",
                        story -> {
                            Translated flow = narrow(story);
                            for (int bytes : new int[] {3001, 2 * NARROW_PIECE - 8}) {
                                isSplit(
                                        flow,
                                        story.udp(CLIENT, VIP, bytes)
                                                .withoutDontFragment()
                                                .withIdentification(bytes)
                                                .withTrafficClass(0xb9));
                            }
                        }),
                row(
                        "a datagram without a checksum is fragmented without one",
                        story -> isSplit(
                                narrow(story),
                                CrossFamilyRows.withoutChecksum(story.udp(CLIENT, VIP, 1450))
                                        .withoutDontFragment())),
                row("a TCP segment without DF is fragmented", story -> {
                    Translated connection = narrow(story).connects();
                    isSplit(
                            connection,
                            connection
                                    .request(Transport.ACK)
                                    .with(Crossing.segment(1460)
                                            .from(CLIENT.port())
                                            .to(VIP.port()))
                                    .withoutDontFragment());
                }),
                row("an offloaded checksum is completed before the datagram is fragmented", story -> {
                    Translated flow = narrow(story);
                    Packet datagram = story.udp(CLIENT, VIP, 1451).withoutDontFragment();
                    byte[] partial = datagram.transportBytes();
                    Checksum pseudo = new Checksum()
                            .addPseudoHeader(datagram.source(), datagram.destination(), Transport.UDP, partial.length);
                    ByteBuffer.wrap(partial).putShort(6, (short) ~pseudo.value());
                    List<Packet> expected = flow.forwarded(datagram).pieces(NARROW_PIECE);
                    split(
                            story,
                            Side.CLIENTS,
                            datagram.with(new Transport.Raw(Transport.UDP, partial)),
                            expected.size(),
                            (step, i) -> step.sent(expected.get(i)));
                }),
                row("a fragment that is too large is fragmented again, and only the last fragment lacks MF", story -> {
                    Translated flow = narrow(story);
                    Packet datagram = story.udp(CLIENT, VIP, 2 * 1480 - 8);
                    for (int i = 0; i < 2; i++) {
                        List<Packet> expected = refragmented(
                                flow.forwarded(datagram).pieces(1480).get(i), NARROW_PIECE);
                        split(
                                story,
                                Side.CLIENTS,
                                datagram.pieces(1480).get(i),
                                2,
                                (step, n) -> step.sent(expected.get(n)));
                    }
                }),
                row("a target's answer without DF is fragmented for the client's link", story -> {
                    Translated flow = narrow(story);
                    flow.asks(story.udp(CLIENT, VIP));
                    Packet answer =
                            flow.reply(story.udp(NARROW_TARGET, CLIENT, 3000)).withoutDontFragment();
                    List<Packet> expected = flow.returned(answer).pieces(1480);
                    split(story, Side.NARROW, answer, expected.size(), (step, i) -> step.sent(expected.get(i)));
                }),
                row("a packet does not circulate forever if another TC program erases its mark", story -> {
                    narrow(story);
                    story.path().forgetSums(true);
                    byte[] frame = story.udp(CLIENT, VIP, 1450)
                            .withoutDontFragment()
                            .withHops(4)
                            .frame();
                    for (int pass = 0; pass < 3; pass++) {
                        Step step = story.at(story.hook(), Side.CLIENTS, frame);
                        frame = step.result();
                        step.answered(Reason.FRAGMENTED, frame);
                    }
                    assertThat(story.path()
                                    .run(story.hook(), Side.CLIENTS, frame)
                                    .changed()
                                    .reasons())
                            .containsOnlyKeys(Reason.TTL_EXPIRED);
                }),
                Row.of("a UDP GSO packet without DF is too big, because its datagrams cannot be separated", story -> {
                            narrow(story);
                            story.path().forgetSums(true);
                            Packet batch = story.udp(CLIENT, VIP, 2900).withoutDontFragment();
                            assertThat(story.path()
                                            .run(Hook.INGRESS, Side.CLIENTS, batch.frame(), 1450)
                                            .changed()
                                            .reasons())
                                    .containsOnlyKeys(Reason.TOO_BIG);
                        })
                        .in(Family.V4)
                        .at(Hook.INGRESS));
    }

    private static Translated narrow(Story story) {
        story.forwardBy(FullNatRows.FULL_NAT);
        story.weights(NARROW_TARGET);
        return Translated.usual(story).to(NARROW_TARGET);
    }

    private static void isSplit(Translated flow, Packet packet) {
        List<Packet> expected = flow.forwarded(packet).pieces(NARROW_PIECE);
        split(flow.story(), Side.CLIENTS, packet, expected.size(), (step, i) -> step.sent(expected.get(i)));
    }

    private static List<Packet> refragmented(Packet fragment, int bytes) {
        Piece whole = fragment.piece().orElseThrow();
        return fragment.pieces(bytes).stream()
                .map(part -> part.as(new Piece(
                        whole.offset() + part.piece().orElseThrow().offset(),
                        whole.more() || part.piece().orElseThrow().more())))
                .toList();
    }

    private static Row direct(DirectWay way) {
        return row("direct return, " + way + ": a datagram without DF is fragmented before it is forwarded", story -> {
            Direct direct = Direct.of(story, way);
            direct.sendTo(NARROW_TARGET);
            int room = 1400 - way.overhead(Family.V4) - 20;
            direct.reaches(NARROW_TARGET, story.udp(CLIENT, VIP, room - 8).withoutDontFragment());
            Packet datagram = story.udp(CLIENT, VIP, room - 7).withoutDontFragment();
            List<Packet> pieces = datagram.pieces(room / 8 * 8);
            split(
                    story,
                    Side.CLIENTS,
                    datagram,
                    pieces.size(),
                    (step, i) -> step.withTargetsOf(way.outer(Family.V4))
                            .sentTo(
                                    NARROW_TARGET,
                                    pieces.get(i),
                                    way.frame(pieces.get(i), NARROW_TARGET, Modes.HOST, step.result())));
        });
    }

    private static List<Row> crossFamily() {
        return Stream.of(
                        CrossFamilyRows.row(
                                "an IPv4 packet without DF is fragmented to fit 1,280 bytes in IPv6", story -> {
                                    Crossing flow = Crossing.start(story).associates();
                                    End end = flow.end(Family.V4);
                                    end.passes(
                                            end.packet(flow.datagram(1260 - 28)).withoutDontFragment());
                                    for (int bytes : new int[] {1261 - 28, 3000}) {
                                        Packet datagram =
                                                end.packet(flow.datagram(bytes)).withoutDontFragment();
                                        isSplit(end, datagram, datagram);
                                    }
                                }),
                        CrossFamilyRows.row("a datagram without a checksum gets one before it is fragmented", story -> {
                            Crossing flow = Crossing.start(story).associates();
                            End end = flow.end(Family.V4);
                            Packet datagram = end.packet(flow.datagram(1451)).withoutDontFragment();
                            isSplit(end, CrossFamilyRows.withoutChecksum(datagram), datagram);
                        }),
                        CrossFamilyRows.row(
                                "an IPv4 fragment is fragmented again to fit 1,280 bytes in IPv6", story -> {
                                    Crossing flow = Crossing.start(story).associates();
                                    End end = flow.end(Family.V4);
                                    Packet datagram = end.packet(flow.datagram(2900));
                                    for (int i = 0; i < 2; i++) {
                                        Packet piece = datagram.pieces(1480).get(i);
                                        List<Packet> expected = refragmented(
                                                end.translatedPieces(datagram, 1480)
                                                        .get(i),
                                                IPV6_PIECE);
                                        split(
                                                story,
                                                end.side(),
                                                piece,
                                                2,
                                                (step, n) -> end.arrives(
                                                        step,
                                                        piece.pieces(IPV6_PIECE).get(n),
                                                        expected.get(n)));
                                    }
                                }))
                .map(row -> row.counting(Reason.FRAGMENTED))
                .toList();
    }

    /**
     * Sends {@code packet}, and expects Weir to translate and fragment it.
     *
     * @param datagram the packet from which the expected fragments are built. It equals {@code packet}, unless Weir
     *     must add a UDP checksum
     */
    private static void isSplit(End end, Packet packet, Packet datagram) {
        List<Packet> pieces = datagram.pieces(IPV6_PIECE);
        List<Packet> expected = end.translatedPieces(datagram, IPV6_PIECE);
        split(
                end.connection().story(),
                end.side(),
                packet,
                pieces.size(),
                (step, i) -> end.arrives(step, pieces.get(i), expected.get(i)));
    }

    /**
     * Sends an oversized packet, and calls {@code check} for each of the expected fragments.
     *
     * <p>In production, the data path reinjects the packet at ingress once per fragment. That does not work under
     * BPF_PROG_TEST_RUN, so this method runs the program once per fragment and preserves skb->cb between the runs.
     */
    static void split(Story story, Side side, Packet packet, int fragments, ObjIntConsumer<Step> check) {
        DataPath path = story.path();
        path.injected();
        Step first = story.here(side, packet);
        byte[] whole = first.result();
        first.answered(Reason.FRAGMENTED, whole);
        byte[] controlBlock = path.runner().controlBlock();
        path.forgetSums(true);
        for (int i = 0; i < fragments; i++) {
            path.runner().controlBlock(controlBlock);
            check.accept(story.at(Hook.INGRESS, side, whole), i);
            System.arraycopy(
                    path.runner().controlBlock(),
                    MARK_BYTES,
                    controlBlock,
                    MARK_BYTES,
                    controlBlock.length - MARK_BYTES);
            if (side == Side.CLIENTS) {
                assertThat(path.injected()).as("clones after fragment %d", i).hasSize(i + 1 < fragments ? 1 : 0);
            }
        }
    }
}
