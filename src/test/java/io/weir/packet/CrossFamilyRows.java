// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NARROW_TARGET;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.Reason;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Crossing.End;
import io.weir.packet.Packet.Extension;
import io.weir.packet.Transport.Tcp;
import io.weir.packet.Transport.Udp;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Test cases for translating TCP and UDP between IPv4 and IPv6 (RFC 7915). Each case runs with an address family. The
 * client uses that family, and the target uses the other one.
 */
final class CrossFamilyRows {

    private static final int UDP_CHECKSUM = 6;

    private CrossFamilyRows() {}

    static List<Row> all() {
        return Stream.of(flows(), fields(), sizes(), fragments(), checksums())
                .flatMap(List::stream)
                .toList();
    }

    static Row row(String sentence, Consumer<Story> story) {
        return Row.of("across families, " + sentence, story);
    }

    private static List<Row> flows() {
        return List.of(
                row("a TCP connection is translated from its SYN to its last FIN", story -> {
                    Crossing connection = Crossing.start(story).connects();
                    connection.exchanges();
                    connection.answers(connection.reply(FIN | ACK));
                    connection.asks(connection.request(FIN | ACK));
                    assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow())
                            .returns(Tables.State.CLOSING, Tables.Flow::state)
                            .returns(TARGET.address(connection.targetFamily()), Tables.Flow::address);
                }),
                row("datagrams of any length are translated", story -> {
                    Crossing flow = Crossing.start(story).associates();
                    for (int bytes : new int[] {0, 1, 12, 13, 512, 1400}) {
                        flow.ends().forEach(end -> end.passes(end.packet(flow.datagram(bytes))));
                    }
                }),
                row("a target's refusal reaches the client", story -> {
                    Crossing connection = Crossing.start(story).begins();
                    Packet reset = connection.reply(
                            new Tcp(0, 0, RST | ACK, 0, Story.CLIENT_ISN + 1, new byte[0], new byte[0]));
                    connection.answers(connection.server().sends(reset).counting(Count.HANDSHAKE_RESETS), reset);
                }),
                row("a target of the other family is not used without :cross-family", story -> {
                            Crossing connection = Crossing.start(story, FullNatRows.FULL_NAT, TARGET);
                            story.client(connection.syn()).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                row("a target of the client's own family still gets plain full NAT", story -> {
                    story.forwardBy(Crossing.MODES);
                    Translated.usual(story).connects().exchanges();
                }),
                row("a connection keeps its translation after the group has changed its family", story -> {
                    Crossing connection = Crossing.start(story).connects();
                    story.weights(TARGET);
                    story.forwardBy(FullNatRows.FULL_NAT);
                    Translated plain = Translated.usual(story).fromPort(7).connects();
                    connection.exchanges();
                    plain.exchanges();
                }),
                row(
                        "the source is a listed address, or else a VIP in the target's network, or else the host's",
                        story -> {
                            Crossing byHost = Crossing.start(story, Crossing.MODES.withVip(VIP), TARGET)
                                    .connects();
                            story.forwardBy(Crossing.MODES.withVip(SERVER_ROUTER));
                            Crossing byVip = byHost.fromPort(1).to(OTHER_TARGET).as(SERVER_ROUTER, Modes.FIRST_PORT);
                            Crossing.sendTo(story, OTHER_TARGET);
                            byVip.connects();
                            story.forwardBy(Crossing.MODES
                                    .withVip(SERVER_ROUTER)
                                    .withSources(VIP)
                                    .withPorts(2)
                                    .withShare(1, 2));
                            Crossing listed = byVip.fromPort(2)
                                    .as(VIP, Modes.FIRST_PORT + 1)
                                    .connects();
                            List.of(byHost, byVip, listed).forEach(Crossing::exchanges);
                        }),
                row("a packet from another host, or for another source address or port, is not translated", story -> {
                            Crossing connection = Crossing.start(story).connects();
                            connection.exchanges();
                            Packet reply = connection.reply(ACK);
                            Stream.of(
                                            connection.to(OTHER_TARGET).reply(ACK),
                                            connection
                                                    .as(SERVER_ROUTER, Modes.FIRST_PORT)
                                                    .reply(ACK),
                                            connection
                                                    .as(Modes.HOST, Modes.FIRST_PORT + 1)
                                                    .reply(ACK),
                                            reply.outOf(withSwappedWords(reply.source()), TARGET.port()),
                                            Translated.usual(story).reply(ACK))
                                    .forEach(other ->
                                            story.here(Side.SERVERS, other).passed(Reason.NOT_SERVICE));
                        })
                        .counting(Reason.NOT_SERVICE),
                row("a target on this host gets its packets through the loopback interface", story -> {
                            Crossing connection = Crossing.start(story, Crossing.MODES, OWN_TARGET);
                            Packet syn = connection.syn();
                            Step step = connection
                                    .client()
                                    .sends(syn)
                                    .noting(Reason.LOCAL_TARGET)
                                    .counting(OWN_TARGET, Count.SYNS);
                            connection
                                    .client()
                                    .arrives(
                                            step,
                                            syn,
                                            connection
                                                    .client()
                                                    .translated(syn)
                                                    .withHops(syn.hops())
                                                    .with(Mac.NONE, syn.from()));
                        })
                        .counting(Reason.LOCAL_TARGET),
                row(
                                "the reply of a target on this host is left for the ingress hook of the loopback interface",
                                story -> {
                                    Crossing connection = Crossing.start(story, Crossing.MODES, OWN_TARGET);
                                    story.path()
                                            .pass(
                                                    Hook.INGRESS,
                                                    Side.CLIENTS,
                                                    connection.syn().frame(),
                                                    0);
                                    connection
                                            .server()
                                            .sends(connection.reply(SYN | ACK))
                                            .passed(Reason.NOT_SERVICE);
                                })
                        .at(Hook.EGRESS)
                        .counting(Reason.NOT_SERVICE),
                row("a reply that the kernel has already routed in the target's family is dropped", story -> {
                            Crossing connection = Crossing.start(story);
                            story.path()
                                    .pass(
                                            Hook.INGRESS,
                                            Side.CLIENTS,
                                            connection.syn().frame(),
                                            0);
                            connection
                                    .server()
                                    .sends(connection.reply(SYN | ACK))
                                    .dropped(Reason.UNTRANSLATABLE);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.UNTRANSLATABLE));
    }

    /**
     * Returns a different address. Flow records store a hash of an IPv6 address, so for IPv6 this method causes a hash
     * collision by swapping two 32-bit words.
     */
    private static IpAddress withSwappedWords(IpAddress address) {
        return address.family() == Family.V4
                ? new IpAddress(Family.V4, 0, address.low() + 100)
                : new IpAddress(Family.V6, address.high(), Long.rotateLeft(address.low(), 32));
    }

    private static List<Row> fields() {
        return List.of(
                row("the traffic class with its ECN bits is copied, and the TTL is decremented", story -> {
                    for (End end : Crossing.start(story).connects().ends()) {
                        for (int bits : new int[] {0x01, 0xb8, 0x4e, 0xff}) {
                            end.passes(end.packet(Crossing.segment(3))
                                    .withTrafficClass(bits)
                                    .withHops(Math.max(2, bits)));
                        }
                    }
                }),
                row("the sender of a packet whose TTL expires gets an error in its own family", story -> {
                            for (End end : Crossing.start(story).connects().ends()) {
                                story.path().forgetSums(true);
                                Packet old = end.packet(Crossing.segment(3)).withHops(1);
                                end.sendsInVain(old)
                                        .answered(
                                                Reason.TTL_EXPIRED,
                                                FullNatRows.icmp(old, end.family() == Family.V4 ? 11 : 3, 0, 0));
                            }
                        })
                        .counting(Reason.TTL_EXPIRED),
                row("the options of both SYNs pass unchanged, including the MSS", story -> {
                    Crossing connection = Crossing.start(story);
                    byte[] options = SynOptions.USUAL.written();
                    Packet syn = connection.request(new Tcp(0, 0, SYN, Story.CLIENT_ISN, 0, options, new byte[0]));
                    connection.asks(connection.client().sends(syn).counting(Count.SYNS), syn);
                    connection.answers(connection.reply(
                            new Tcp(0, 0, SYN | ACK, Story.TARGET_ISN, Story.CLIENT_ISN + 1, options, new byte[0])));
                }),
                row("IPv4 options are removed", story -> {
                    End end = Crossing.start(story).connects().end(Family.V4);
                    story.path().forgetSums(true);
                    end.passes(end.packet(Crossing.segment(30)).withOptions(new byte[] {7, 7, 4, 0, 0, 0, 0, 1}));
                }),
                row("IPv6 extension headers are removed", story -> {
                    End end = Crossing.start(story).connects().end(Family.V6);
                    story.path().forgetSums(true);
                    Packet packet = end.packet(Crossing.segment(30));
                    end.passes(packet.withExtensions(padding(Packet.DESTINATION)));
                    end.passes(packet.withExtensions(
                            padding(Packet.HOP_BY_HOP),
                            new Extension(Packet.ROUTING, new byte[22]),
                            padding(Packet.DESTINATION)));
                    end.passes(packet.withExtensions(new Extension(Packet.FRAGMENT, new byte[] {0, 0, 1, 2, 3, 4})));
                }),
                row("the padding of a short Ethernet frame does not become data", story -> {
                    End end = Crossing.start(story).connects().end(Family.V4);
                    Packet ack = end.packet(Crossing.segment(0));
                    byte[] expected = end.translated(ack).frame();
                    byte[] sent = story.path()
                            .pass(story.hook(), end.side(), Arrays.copyOf(ack.frame(), 60), 0)
                            .frame();
                    assertThat(sent).startsWith(expected);
                }));
    }

    private static Extension padding(int type) {
        return new Extension(type, new byte[] {1, 4, 0, 0, 0, 0});
    }

    private static List<Row> sizes() {
        return List.of(
                row("only an IPv6 packet of more than 1,280 bytes gets the DF flag", story -> {
                    End end = Crossing.start(story).connects().end(Family.V6);
                    for (int bytes : new int[] {1279, 1280, 1281, 1500}) {
                        Packet packet = end.packet(Crossing.segment(bytes - 60));
                        Step step = end.sends(packet);
                        end.arrives(step, packet, end.translated(packet));
                        assertThat(step.result()[20])
                                .as("flags of %d bytes", bytes)
                                .isEqualTo((byte) (bytes > 1280 ? 0x40 : 0));
                    }
                }),
                row("IPv4 packets without the DF flag get varying identifications", story -> {
                    End end = Crossing.start(story).connects().end(Family.V6);
                    Packet packet = end.packet(Crossing.segment(3));
                    Set<Integer> identifications = new HashSet<>();
                    for (int i = 0; i < 8; i++) {
                        Step step = end.sends(packet);
                        end.arrives(step, packet, end.translated(packet));
                        identifications.add(Crossing.identification(step));
                    }
                    assertThat(identifications).hasSizeGreaterThan(4);
                }),
                row("the generator of identifications gets a random seed", story -> {
                    End end = Crossing.start(story).connects().end(Family.V6);
                    Packet packet = end.packet(Crossing.segment(3));
                    BpfMap generator = story.path().objects().map(MapShape.ID_GENERATOR);
                    Set<Integer> identifications = new HashSet<>();
                    for (int i = 0; i < 8; i++) {
                        generator.put(0, generator.element(Arena.ofAuto()));
                        Step step = end.sends(packet);
                        end.arrives(step, packet, end.translated(packet));
                        identifications.add(Crossing.identification(step));
                    }
                    assertThat(identifications).hasSizeGreaterThan(4);
                }),
                row(
                                "an IPv4 packet grows by 20 bytes, so the MTU reported to its sender is 20 bytes smaller",
                                story -> {
                                    End end = Crossing.start(story).connects().end(Family.V4);
                                    limitsTo(story, end, 1480);
                                })
                        .counting(Reason.TOO_BIG),
                row("a client's packet must fit the target's link after its translation", story -> {
                            End end = Crossing.start(story, Crossing.MODES, NARROW_TARGET)
                                    .connects()
                                    .client();
                            limitsTo(story, end, story.v4() ? 1380 : 1420);
                        })
                        .counting(Reason.TOO_BIG),
                row("the MTU applies to the segments of a GSO packet", story -> {
                            Crossing connection = Crossing.start(story, Crossing.MODES, NARROW_TARGET)
                                    .connects();
                            story.path().forgetSums(true);
                            Packet large = connection.request(Crossing.segment(3000));
                            int largest = 1400 - (story.v4() ? 60 : 40);
                            assertThat(story.path()
                                            .run(Hook.INGRESS, Side.CLIENTS, large.frame(), largest)
                                            .frame())
                                    .isEqualTo(connection
                                            .client()
                                            .translated(large)
                                            .frame());
                            assertThat(story.path().segmentSize()).isEqualTo(largest);
                            assertThat(story.path()
                                            .run(Hook.INGRESS, Side.CLIENTS, large.frame(), largest + 1)
                                            .changed()
                                            .reasons())
                                    .containsOnlyKeys(Reason.TOO_BIG);
                        })
                        .at(Hook.INGRESS));
    }

    /**
     * Checks that packets of {@code mtu} bytes are forwarded by both the slow path and the fast path, and that a packet
     * one byte larger causes an ICMP error.
     */
    private static void limitsTo(Story story, End end, int mtu) {
        boolean v4 = end.family() == Family.V4;
        int data = mtu - (v4 ? 40 : 60);
        end.passes(end.packet(Crossing.segment(data)));
        end.passes(end.packet(Crossing.segment(data)));
        story.path().forgetSums(true);
        Packet large = end.packet(Crossing.segment(data + 1));
        end.sendsInVain(large).answered(Reason.TOO_BIG, FullNatRows.icmp(large, v4 ? 3 : 2, v4 ? 4 : 0, mtu));
    }

    private static List<Row> fragments() {
        return List.of(
                row("fragments keep their offsets and the low 16 bits of their identification", story -> {
                    Crossing flow = Crossing.start(story).associates();
                    for (End end : flow.ends()) {
                        story.path().forgetSums(end.family() == Family.V6);
                        passesInPieces(
                                end,
                                end.packet(flow.datagram(3001))
                                        .withIdentification(0x7bcd_9234)
                                        .withTrafficClass(0x28),
                                1232);
                    }
                }),
                row("a fragmented datagram opens a flow", story -> {
                    Crossing flow = Crossing.start(story);
                    story.path().forgetSums(true);
                    passesInPieces(flow.client(), flow.request(flow.datagram(100)), 64);
                    passesInPieces(flow.server(), flow.reply(flow.datagram(100)), 64);
                }),
                row("a fragment is dropped if an extension header follows its fragment header", story -> {
                            Crossing flow = Crossing.start(story).associates();
                            End end = flow.end(Family.V6);
                            Packet first = end.packet(flow.datagram(96))
                                    .withExtensions(
                                            new Extension(Packet.FRAGMENT, new byte[] {0, 1, 1, 2, 3, 4}),
                                            padding(Packet.DESTINATION));
                            end.sends(first).dropped(Reason.UNTRANSLATABLE);
                        })
                        .counting(Reason.UNTRANSLATABLE));
    }

    private static void passesInPieces(End end, Packet datagram, int bytes) {
        List<Packet> pieces = datagram.pieces(bytes);
        for (int i = 0; i < pieces.size(); i++) {
            end.arrives(
                    end.sends(pieces.get(i)),
                    pieces.get(i),
                    end.translatedPieces(datagram, bytes).get(i));
        }
    }

    private static List<Row> checksums() {
        return List.of(
                row("an IPv4 datagram without a checksum gets one", story -> {
                    Crossing flow = Crossing.start(story).associates();
                    End end = flow.end(Family.V4);
                    for (int bytes : new int[] {0, 100, 101, 507, 1400}) {
                        Packet checked = end.packet(flow.datagram(bytes));
                        Packet unchecked = withoutChecksum(checked);
                        end.arrives(end.sends(unchecked), unchecked, end.translated(checked));
                    }
                }),
                row("a first datagram without a checksum gets one", story -> {
                            Crossing flow = Crossing.start(story);
                            Packet checked = flow.request(flow.datagram(100));
                            flow.asks(flow.client().sends(withoutChecksum(checked)), checked);
                        })
                        .in(Family.V4),
                row("a computed UDP checksum of zero is sent as all ones", story -> {
                    Crossing flow = Crossing.start(story).associates();
                    for (End end : flow.ends()) {
                        byte[] data = new byte[20];
                        byte[] sent = end.translated(end.packet(new Udp(0, 0, true, data)))
                                .transportBytes();
                        ByteBuffer.wrap(data).putShort(ByteBuffer.wrap(sent).getShort(UDP_CHECKSUM));
                        Packet packet = end.packet(new Udp(0, 0, true, data));
                        assertThat(ByteBuffer.wrap(end.translated(packet).transportBytes())
                                        .getChar(UDP_CHECKSUM))
                                .isEqualTo((char) 0xffff);
                        end.passes(packet);
                        if (end.family() == Family.V4) {
                            end.arrives(end.sends(withoutChecksum(packet)), packet, end.translated(packet));
                        }
                    }
                }),
                row("a fragmented IPv4 datagram without a checksum is dropped", story -> {
                            Crossing flow = Crossing.start(story).associates();
                            End end = flow.end(Family.V4);
                            end.sends(withoutChecksum(end.packet(flow.datagram(100)))
                                            .pieces(64)
                                            .getFirst())
                                    .dropped(Reason.UNTRANSLATABLE);
                        })
                        .counting(Reason.UNTRANSLATABLE),
                row("damaged data keeps a wrong checksum", story -> {
                    for (End end : Crossing.start(story).connects().ends()) {
                        byte[] frame = end.packet(Crossing.segment(30)).frame();
                        frame[frame.length - 1] ^= 1;
                        DataPath.Passage passage = story.path().pass(story.hook(), end.side(), frame, 0);
                        assertThat(passage.verdict()).isEqualTo(Hook.Verdict.SENT);
                        assertThat(Dissector.wrongChecksums(passage.frame())).containsExactly("tcp checksum");
                    }
                }));
    }

    static Packet withoutChecksum(Packet packet) {
        Udp udp = (Udp) packet.transport();
        return packet.with(new Udp(udp.sourcePort(), udp.destinationPort(), false, udp.data()));
    }
}
