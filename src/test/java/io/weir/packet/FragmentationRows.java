// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOW_MTU_TARGET;
import static io.weir.packet.Role.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.CrossFamilyConnection.End;
import io.weir.packet.DirectReturnRows.DsrClient;
import io.weir.packet.Packet.Fragment;
import io.weir.stats.Reason;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.stream.Stream;

/** Test cases for fragmenting an IPv4 packet that is too large for its next hop and has no DF flag (RFC 791). */
final class FragmentationRows {

    /** 1,400 (MTU) minus 20 (IPv4 header), rounded down to a multiple of 8. */
    static final int SMALL_MTU_FRAGMENT_BYTES = 1376;

    /** The payload size of an IPv6 fragment: the minimum MTU, less the IPv6 header and the fragment header. */
    private static final int IPV6_FRAGMENT_BYTES = 1280 - 40 - 8;

    /** The size of a marker at the start of skb->cb. The marker identifies packets that are being fragmented. */
    private static final int MARK_BYTES = 8;

    private FragmentationRows() {}

    static List<Row> all() {
        return Stream.of(
                        fullNat(),
                        DsrVariant.ALL.stream()
                                .map(FragmentationRows::directReturn)
                                .toList(),
                        crossFamily())
                .flatMap(List::stream)
                .toList();
    }

    private static Row row(String description, Consumer<PacketScript> script) {
        return Row.of(description, script).in(Family.V4).counting(Reason.FRAGMENTED);
    }

    private static List<Row> fullNat() {
        return List.of(
                row("in full NAT, a datagram without DF is fragmented if it exceeds the MTU by one byte", script -> {
                    SnatConnection flow = smallMtuFlow(script);
                    flow.sendRequest(script.udp(CLIENT, VIP, 1400 - 28).withoutDontFragment());
                    assertFragmented(flow, script.udp(CLIENT, VIP, 1401 - 28).withoutDontFragment());
                }),
                row(
                        "each fragment keeps the identification and the type of service, and the last one may be full",
                        script -> {
                            SnatConnection flow = smallMtuFlow(script);
                            for (int bytes : new int[] {3001, 2 * SMALL_MTU_FRAGMENT_BYTES - 8}) {
                                assertFragmented(
                                        flow,
                                        script.udp(CLIENT, VIP, bytes)
                                                .withoutDontFragment()
                                                .withIdentification(bytes)
                                                .withTrafficClass(0xb9));
                            }
                        }),
                row(
                        "a datagram without a checksum is fragmented without one",
                        script -> assertFragmented(
                                smallMtuFlow(script),
                                CrossFamilyRows.withoutChecksum(script.udp(CLIENT, VIP, 1450))
                                        .withoutDontFragment())),
                row("a TCP segment without DF is fragmented", script -> {
                    SnatConnection connection = smallMtuFlow(script).connect();
                    assertFragmented(
                            connection,
                            connection
                                    .request(Transport.ACK)
                                    .with(CrossFamilyConnection.segment(1460)
                                            .withSourcePort(CLIENT.port())
                                            .withDestinationPort(VIP.port()))
                                    .withoutDontFragment());
                }),
                row("an offloaded checksum is completed before the datagram is fragmented", script -> {
                    SnatConnection flow = smallMtuFlow(script);
                    Packet datagram = script.udp(CLIENT, VIP, 1451).withoutDontFragment();
                    byte[] partial = datagram.transportBytes();
                    Checksum pseudo = new Checksum()
                            .addPseudoHeader(datagram.source(), datagram.destination(), Transport.UDP, partial.length);
                    ByteBuffer.wrap(partial).putShort(6, (short) ~pseudo.value());
                    List<Packet> expected = flow.forwarded(datagram).fragments(SMALL_MTU_FRAGMENT_BYTES);
                    sendOversized(
                            script,
                            Side.CLIENTS,
                            datagram.with(new Transport.Raw(Transport.UDP, partial)),
                            expected.size(),
                            (step, i) -> step.sent(expected.get(i)));
                }),
                row("a fragment that is too large is fragmented again, and only the last fragment lacks MF", script -> {
                    SnatConnection flow = smallMtuFlow(script);
                    Packet datagram = script.udp(CLIENT, VIP, 2 * 1480 - 8);
                    for (int i = 0; i < 2; i++) {
                        List<Packet> expected = refragmented(
                                flow.forwarded(datagram).fragments(1480).get(i), SMALL_MTU_FRAGMENT_BYTES);
                        sendOversized(
                                script,
                                Side.CLIENTS,
                                datagram.fragments(1480).get(i),
                                2,
                                (step, n) -> step.sent(expected.get(n)));
                    }
                }),
                row("a target's answer without DF is fragmented for the client's link", script -> {
                    SnatConnection flow = smallMtuFlow(script);
                    flow.sendRequest(script.udp(CLIENT, VIP));
                    Packet reply =
                            flow.reply(script.udp(LOW_MTU_TARGET, CLIENT, 3000)).withoutDontFragment();
                    List<Packet> expected = flow.returned(reply).fragments(1480);
                    sendOversized(
                            script, Side.LOW_MTU, reply, expected.size(), (step, i) -> step.sent(expected.get(i)));
                }),
                row("a packet does not circulate forever if another TC program erases its mark", script -> {
                    smallMtuFlow(script);
                    script.path().disableChecksumOffload(true);
                    byte[] frame = script.udp(CLIENT, VIP, 1450)
                            .withoutDontFragment()
                            .withTtl(4)
                            .frame();
                    for (int pass = 0; pass < 3; pass++) {
                        Step step = script.injectAt(script.hook(), Side.CLIENTS, frame);
                        frame = step.outputFrame();
                        step.replied(Reason.FRAGMENTED, frame);
                    }
                    assertThat(script.path()
                                    .run(script.hook(), Side.CLIENTS, frame)
                                    .changed()
                                    .reasons())
                            .containsOnlyKeys(Reason.TTL_EXPIRED);
                }),
                Row.of("a UDP GSO packet without DF is too big, because its datagrams cannot be separated", script -> {
                            smallMtuFlow(script);
                            script.path().disableChecksumOffload(true);
                            Packet gsoPacket = script.udp(CLIENT, VIP, 2900).withoutDontFragment();
                            assertThat(script.path()
                                            .run(Hook.INGRESS, Side.CLIENTS, gsoPacket.frame(), 1450)
                                            .changed()
                                            .reasons())
                                    .containsOnlyKeys(Reason.TOO_BIG);
                        })
                        .in(Family.V4)
                        .at(Hook.INGRESS));
    }

    private static SnatConnection smallMtuFlow(PacketScript script) {
        script.setModes(FullNatRows.FULL_NAT);
        script.setTargets(LOW_MTU_TARGET);
        return SnatConnection.defaults(script).withTarget(LOW_MTU_TARGET);
    }

    private static void assertFragmented(SnatConnection flow, Packet packet) {
        List<Packet> expected = flow.forwarded(packet).fragments(SMALL_MTU_FRAGMENT_BYTES);
        sendOversized(flow.script(), Side.CLIENTS, packet, expected.size(), (step, i) -> step.sent(expected.get(i)));
    }

    private static List<Packet> refragmented(Packet fragment, int bytes) {
        Fragment original = fragment.fragment().orElseThrow();
        return fragment.fragments(bytes).stream()
                .map(part -> part.asFragment(new Fragment(
                        original.offset() + part.fragment().orElseThrow().offset(),
                        original.hasMore() || part.fragment().orElseThrow().hasMore())))
                .toList();
    }

    private static Row directReturn(DsrVariant variant) {
        return row(
                "direct return, " + variant + ": a datagram without DF is fragmented before it is forwarded",
                script -> {
                    DsrClient dsr = DsrClient.of(script, variant);
                    dsr.setTarget(LOW_MTU_TARGET);
                    int maxPayloadBytes = 1400 - variant.overheadBytes(Family.V4) - 20;
                    dsr.assertReaches(
                            LOW_MTU_TARGET,
                            script.udp(CLIENT, VIP, maxPayloadBytes - 8).withoutDontFragment());
                    Packet datagram =
                            script.udp(CLIENT, VIP, maxPayloadBytes - 7).withoutDontFragment();
                    List<Packet> fragments = datagram.fragments(maxPayloadBytes / 8 * 8);
                    sendOversized(
                            script,
                            Side.CLIENTS,
                            datagram,
                            fragments.size(),
                            (step, i) -> step.withTargetsOf(variant.outerFamily(Family.V4))
                                    .sentTo(
                                            LOW_MTU_TARGET,
                                            fragments.get(i),
                                            variant.expectedFrame(
                                                    fragments.get(i), LOW_MTU_TARGET, Modes.HOST, step.outputFrame())));
                });
    }

    private static List<Row> crossFamily() {
        return Stream.of(
                        CrossFamilyRows.row(
                                "an IPv4 packet without DF is fragmented to fit 1,280 bytes in IPv6", script -> {
                                    CrossFamilyConnection flow =
                                            CrossFamilyConnection.start(script).establishUdp();
                                    End end = flow.end(Family.V4);
                                    end.assertTranslated(
                                            end.packet(flow.datagram(1260 - 28)).withoutDontFragment());
                                    for (int bytes : new int[] {1261 - 28, 3000}) {
                                        Packet datagram =
                                                end.packet(flow.datagram(bytes)).withoutDontFragment();
                                        assertFragmented(end, datagram, datagram);
                                    }
                                }),
                        CrossFamilyRows.row(
                                "a datagram without a checksum gets one before it is fragmented", script -> {
                                    CrossFamilyConnection flow =
                                            CrossFamilyConnection.start(script).establishUdp();
                                    End end = flow.end(Family.V4);
                                    Packet datagram =
                                            end.packet(flow.datagram(1451)).withoutDontFragment();
                                    assertFragmented(end, CrossFamilyRows.withoutChecksum(datagram), datagram);
                                }),
                        CrossFamilyRows.row(
                                "an IPv4 fragment is fragmented again to fit 1,280 bytes in IPv6", script -> {
                                    CrossFamilyConnection flow =
                                            CrossFamilyConnection.start(script).establishUdp();
                                    End end = flow.end(Family.V4);
                                    Packet datagram = end.packet(flow.datagram(2900));
                                    for (int i = 0; i < 2; i++) {
                                        Packet fragment =
                                                datagram.fragments(1480).get(i);
                                        List<Packet> expected = refragmented(
                                                end.translatedFragments(datagram, 1480)
                                                        .get(i),
                                                IPV6_FRAGMENT_BYTES);
                                        sendOversized(
                                                script,
                                                end.side(),
                                                fragment,
                                                2,
                                                (step, n) -> end.assertDelivered(
                                                        step,
                                                        fragment.fragments(IPV6_FRAGMENT_BYTES)
                                                                .get(n),
                                                        expected.get(n)));
                                    }
                                }))
                .map(row -> row.counting(Reason.FRAGMENTED))
                .toList();
    }

    /**
     * Checks that Weir translates and fragments a packet.
     *
     * @param datagram a copy of {@code packet} with the UDP checksum filled in, used to build the expected fragments
     */
    private static void assertFragmented(End end, Packet packet, Packet datagram) {
        List<Packet> fragments = datagram.fragments(IPV6_FRAGMENT_BYTES);
        List<Packet> expected = end.translatedFragments(datagram, IPV6_FRAGMENT_BYTES);
        sendOversized(
                end.connection().script(),
                end.side(),
                packet,
                fragments.size(),
                (step, i) -> end.assertDelivered(step, fragments.get(i), expected.get(i)));
    }

    /**
     * Checks each fragment of an oversized packet. The BPF program produces one fragment per run, so this method runs
     * it repeatedly.
     */
    static void sendOversized(
            PacketScript script, Side side, Packet packet, int fragmentCount, ObjIntConsumer<Step> check) {
        DataPath path = script.path();
        path.injected();
        Step first = script.inject(side, packet);
        byte[] unfragmented = first.outputFrame();
        first.replied(Reason.FRAGMENTED, unfragmented);
        byte[] controlBlock = path.runner().controlBlock();
        path.disableChecksumOffload(true);
        // The program produces one fragment per run, and reinjects the packet for the next run. BPF_PROG_TEST_RUN
        // cannot reinject, so run the program in a loop and pass on its state in skb->cb.
        for (int i = 0; i < fragmentCount; i++) {
            path.runner().controlBlock(controlBlock);
            check.accept(script.injectAt(Hook.INGRESS, side, unfragmented), i);
            System.arraycopy(
                    path.runner().controlBlock(),
                    MARK_BYTES,
                    controlBlock,
                    MARK_BYTES,
                    controlBlock.length - MARK_BYTES);
            if (side == Side.CLIENTS) {
                assertThat(path.injected()).as("clones after fragment %d", i).hasSize(i + 1 < fragmentCount ? 1 : 0);
            }
        }
    }
}
