// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.CrossFamilyRows.row;
import static io.weir.packet.CrossFamilyRows.withoutChecksum;
import static io.weir.packet.Role.LOW_MTU_TARGET;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.CrossFamilyConnection.End;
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

    private static final int UDP_CHECKSUM_OFFSET = 6;

    private CrossFamilyHeaderRows() {}

    static List<Row> all() {
        return Stream.of(fields(), sizes(), fragments(), checksums())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> fields() {
        return List.of(
                row("the traffic class with its ECN bits is copied, and the TTL is decremented", script -> {
                    for (End end : CrossFamilyConnection.start(script).connect().ends()) {
                        for (int bits : new int[] {0x01, 0xb8, 0x4e, 0xff}) {
                            end.assertTranslated(end.packet(CrossFamilyConnection.segment(3))
                                    .withTrafficClass(bits)
                                    .withTtl(Math.max(2, bits)));
                        }
                    }
                }),
                row("the sender of a packet whose TTL expires gets an error in its own family", script -> {
                            for (End end : CrossFamilyConnection.start(script)
                                    .connect()
                                    .ends()) {
                                script.path().disableChecksumOffload(true);
                                Packet expiring = end.packet(CrossFamilyConnection.segment(3))
                                        .withTtl(1);
                                end.sendUndeliverable(expiring)
                                        .replied(
                                                Reason.TTL_EXPIRED,
                                                FullNatRows.icmpErrorFrame(
                                                        expiring, end.family() == Family.V4 ? 11 : 3, 0, 0));
                            }
                        })
                        .counting(Reason.TTL_EXPIRED),
                row("the options of both SYNs pass unchanged, including the MSS", script -> {
                    CrossFamilyConnection connection = CrossFamilyConnection.start(script);
                    byte[] options = SynOptions.DEFAULT.dataPathBytes();
                    Packet syn =
                            connection.request(new Tcp(0, 0, SYN, PacketScript.CLIENT_ISN, 0, options, new byte[0]));
                    connection.sendRequest(connection.client().send(syn).counting(Count.SYNS), syn);
                    connection.sendReply(connection.reply(new Tcp(
                            0,
                            0,
                            SYN | ACK,
                            PacketScript.TARGET_ISN,
                            PacketScript.CLIENT_ISN + 1,
                            options,
                            new byte[0])));
                }),
                row("IPv4 options are removed", script -> {
                    End end = CrossFamilyConnection.start(script).connect().end(Family.V4);
                    script.path().disableChecksumOffload(true);
                    end.assertTranslated(end.packet(CrossFamilyConnection.segment(30))
                            .withOptions(new byte[] {7, 7, 4, 0, 0, 0, 0, 1}));
                }),
                row("IPv6 extension headers are removed", script -> {
                    End end = CrossFamilyConnection.start(script).connect().end(Family.V6);
                    script.path().disableChecksumOffload(true);
                    Packet packet = end.packet(CrossFamilyConnection.segment(30));
                    end.assertTranslated(packet.withExtensions(padding(Packet.DESTINATION)));
                    end.assertTranslated(packet.withExtensions(
                            padding(Packet.HOP_BY_HOP),
                            new Extension(Packet.ROUTING, new byte[22]),
                            padding(Packet.DESTINATION)));
                    end.assertTranslated(
                            packet.withExtensions(new Extension(Packet.FRAGMENT, new byte[] {0, 0, 1, 2, 3, 4})));
                }),
                row("the padding of a short Ethernet frame does not become data", script -> {
                    End end = CrossFamilyConnection.start(script).connect().end(Family.V4);
                    Packet ack = end.packet(CrossFamilyConnection.segment(0));
                    byte[] expected = end.translated(ack).frame();
                    byte[] sent = script.path()
                            .process(script.hook(), end.side(), Arrays.copyOf(ack.frame(), 60), 0)
                            .frame();
                    assertThat(sent).startsWith(expected);
                }));
    }

    private static Extension padding(int type) {
        return new Extension(type, new byte[] {1, 4, 0, 0, 0, 0});
    }

    private static List<Row> sizes() {
        return List.of(
                row("only an IPv6 packet of more than 1,280 bytes gets the DF flag", script -> {
                    End end = CrossFamilyConnection.start(script).connect().end(Family.V6);
                    for (int bytes : new int[] {1279, 1280, 1281, 1500}) {
                        Packet packet = end.packet(CrossFamilyConnection.segment(bytes - 60));
                        Step step = end.send(packet);
                        end.assertDelivered(step, packet, end.translated(packet));
                        assertThat(step.outputFrame()[20])
                                .as("flags of %d bytes", bytes)
                                .isEqualTo((byte) (bytes > 1280 ? 0x40 : 0));
                    }
                }),
                row("IPv4 packets without the DF flag get varying identifications", script -> {
                    End end = CrossFamilyConnection.start(script).connect().end(Family.V6);
                    Packet packet = end.packet(CrossFamilyConnection.segment(3));
                    Set<Integer> identifications = new HashSet<>();
                    for (int i = 0; i < 8; i++) {
                        Step step = end.send(packet);
                        end.assertDelivered(step, packet, end.translated(packet));
                        identifications.add(CrossFamilyConnection.identification(step));
                    }
                    assertThat(identifications).hasSizeGreaterThan(4);
                }),
                row("the generator of identifications gets a random seed", script -> {
                    End end = CrossFamilyConnection.start(script).connect().end(Family.V6);
                    Packet packet = end.packet(CrossFamilyConnection.segment(3));
                    BpfMap generator = script.path().objects().map(MapShape.ID_GENERATOR);
                    Set<Integer> identifications = new HashSet<>();
                    for (int i = 0; i < 8; i++) {
                        generator.put(0, generator.firstValue(Arena.ofAuto()));
                        Step step = end.send(packet);
                        end.assertDelivered(step, packet, end.translated(packet));
                        identifications.add(CrossFamilyConnection.identification(step));
                    }
                    assertThat(identifications).hasSizeGreaterThan(4);
                }),
                row(
                                "an IPv4 packet grows by 20 bytes, so the MTU reported to its sender is 20 bytes smaller",
                                script -> {
                                    End end = CrossFamilyConnection.start(script)
                                            .connect()
                                            .end(Family.V4);
                                    assertMtu(script, end, 1480);
                                })
                        .counting(Reason.TOO_BIG),
                row("a client's packet must fit the target's link after its translation", script -> {
                            End end = CrossFamilyConnection.start(script, CrossFamilyConnection.MODES, LOW_MTU_TARGET)
                                    .connect()
                                    .client();
                            assertMtu(script, end, script.isV4() ? 1380 : 1420);
                        })
                        .counting(Reason.TOO_BIG),
                row("the MTU applies to the segments of a GSO packet", script -> {
                            CrossFamilyConnection connection = CrossFamilyConnection.start(
                                            script, CrossFamilyConnection.MODES, LOW_MTU_TARGET)
                                    .connect();
                            script.path().disableChecksumOffload(true);
                            Packet large = connection.request(CrossFamilyConnection.segment(3000));
                            int maxSegmentBytes = 1400 - (script.isV4() ? 60 : 40);
                            assertThat(script.path()
                                            .run(Hook.INGRESS, Side.CLIENTS, large.frame(), maxSegmentBytes)
                                            .frame())
                                    .isEqualTo(connection
                                            .client()
                                            .translated(large)
                                            .frame());
                            assertThat(script.path().runner().gsoSize()).isEqualTo(maxSegmentBytes);
                            assertThat(script.path()
                                            .run(Hook.INGRESS, Side.CLIENTS, large.frame(), maxSegmentBytes + 1)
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
    private static void assertMtu(PacketScript script, End end, int mtu) {
        boolean v4 = end.family() == Family.V4;
        int dataBytes = mtu - (v4 ? 40 : 60);
        end.assertTranslated(end.packet(CrossFamilyConnection.segment(dataBytes)));
        end.assertTranslated(end.packet(CrossFamilyConnection.segment(dataBytes)));
        script.path().disableChecksumOffload(true);
        Packet large = end.packet(CrossFamilyConnection.segment(dataBytes + 1));
        end.sendUndeliverable(large)
                .replied(Reason.TOO_BIG, FullNatRows.icmpErrorFrame(large, v4 ? 3 : 2, v4 ? 4 : 0, mtu));
    }

    private static List<Row> fragments() {
        return List.of(
                row("fragments keep their offsets and the low 16 bits of their identification", script -> {
                    CrossFamilyConnection flow =
                            CrossFamilyConnection.start(script).establishUdp();
                    for (End end : flow.ends()) {
                        script.path().disableChecksumOffload(end.family() == Family.V6);
                        assertFragmentsForwarded(
                                end,
                                end.packet(flow.datagram(3001))
                                        .withIdentification(0x7bcd_9234)
                                        .withTrafficClass(0x28),
                                1232);
                    }
                }),
                row("a fragmented datagram opens a flow", script -> {
                    CrossFamilyConnection flow = CrossFamilyConnection.start(script);
                    script.path().disableChecksumOffload(true);
                    assertFragmentsForwarded(flow.client(), flow.request(flow.datagram(100)), 64);
                    assertFragmentsForwarded(flow.server(), flow.reply(flow.datagram(100)), 64);
                }),
                row("a fragment is dropped if an extension header follows its fragment header", script -> {
                            CrossFamilyConnection flow =
                                    CrossFamilyConnection.start(script).establishUdp();
                            End end = flow.end(Family.V6);
                            Packet first = end.packet(flow.datagram(96))
                                    .withExtensions(
                                            new Extension(Packet.FRAGMENT, new byte[] {0, 1, 1, 2, 3, 4}),
                                            padding(Packet.DESTINATION));
                            end.send(first).dropped(Reason.UNTRANSLATABLE);
                        })
                        .counting(Reason.UNTRANSLATABLE));
    }

    private static void assertFragmentsForwarded(End end, Packet datagram, int bytes) {
        List<Packet> fragments = datagram.fragments(bytes);
        for (int i = 0; i < fragments.size(); i++) {
            end.assertDelivered(
                    end.send(fragments.get(i)),
                    fragments.get(i),
                    end.translatedFragments(datagram, bytes).get(i));
        }
    }

    private static List<Row> checksums() {
        return List.of(
                row("an IPv4 datagram without a checksum gets one", script -> {
                    CrossFamilyConnection flow =
                            CrossFamilyConnection.start(script).establishUdp();
                    End end = flow.end(Family.V4);
                    for (int bytes : new int[] {0, 100, 101, 507, 1400}) {
                        Packet withChecksum = end.packet(flow.datagram(bytes));
                        Packet noChecksum = withoutChecksum(withChecksum);
                        end.assertDelivered(end.send(noChecksum), noChecksum, end.translated(withChecksum));
                    }
                }),
                row("a first datagram without a checksum gets one", script -> {
                            CrossFamilyConnection flow = CrossFamilyConnection.start(script);
                            Packet withChecksum = flow.request(flow.datagram(100));
                            flow.sendRequest(flow.client().send(withoutChecksum(withChecksum)), withChecksum);
                        })
                        .in(Family.V4),
                row("a computed UDP checksum of zero is sent as all ones", script -> {
                    CrossFamilyConnection flow =
                            CrossFamilyConnection.start(script).establishUdp();
                    for (End end : flow.ends()) {
                        byte[] data = new byte[20];
                        byte[] sent = end.translated(end.packet(new Udp(0, 0, true, data)))
                                .transportBytes();
                        ByteBuffer.wrap(data).putShort(ByteBuffer.wrap(sent).getShort(UDP_CHECKSUM_OFFSET));
                        Packet packet = end.packet(new Udp(0, 0, true, data));
                        assertThat(ByteBuffer.wrap(end.translated(packet).transportBytes())
                                        .getChar(UDP_CHECKSUM_OFFSET))
                                .isEqualTo((char) 0xffff);
                        end.assertTranslated(packet);
                        if (end.family() == Family.V4) {
                            end.assertDelivered(end.send(withoutChecksum(packet)), packet, end.translated(packet));
                        }
                    }
                }),
                row("a fragmented IPv4 datagram without a checksum is dropped", script -> {
                            CrossFamilyConnection flow =
                                    CrossFamilyConnection.start(script).establishUdp();
                            End end = flow.end(Family.V4);
                            end.send(withoutChecksum(end.packet(flow.datagram(100)))
                                            .fragments(64)
                                            .getFirst())
                                    .dropped(Reason.UNTRANSLATABLE);
                        })
                        .counting(Reason.UNTRANSLATABLE),
                row("damaged data keeps a wrong checksum", script -> {
                    for (End end : CrossFamilyConnection.start(script).connect().ends()) {
                        byte[] frame =
                                end.packet(CrossFamilyConnection.segment(30)).frame();
                        frame[frame.length - 1] ^= 1;
                        DataPath.Result result = script.path().process(script.hook(), end.side(), frame, 0);
                        assertThat(result.verdict()).isEqualTo(Hook.Verdict.SENT);
                        assertThat(Dissector.wrongChecksums(result.frame())).containsExactly("tcp checksum");
                    }
                }));
    }
}
