// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.CrossFamilyRows.row;
import static io.weir.packet.CrossFamilyRows.withoutChecksum;
import static io.weir.packet.Role.NARROW_TARGET;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Crossing.End;
import io.weir.packet.Packet.Extension;
import io.weir.packet.Transport.Tcp;
import io.weir.packet.Transport.Udp;
import io.weir.stats.Reason;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Test cases for header fields, packet sizes, fragments and checksums in the translation between IPv4 and IPv6. */
final class CrossFamilyHeaderRows {

    private static final int UDP_CHECKSUM = 6;

    private CrossFamilyHeaderRows() {}

    static List<Row> all() {
        return Stream.of(fields(), sizes(), fragments(), checksums())
                .flatMap(List::stream)
                .toList();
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
                            assertThat(story.path().runner().segmentSize()).isEqualTo(largest);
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
}
