// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.CrossFamilyRows.row;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.VIP;

import io.weir.model.IpAddress.Family;
import io.weir.packet.CrossFamilyConnection.End;
import io.weir.packet.Transport.Icmp;
import io.weir.stats.Reason;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Test cases for translating ICMP errors between IPv4 and IPv6 (RFC 7915 sections 4.2 and 5.2). Each case runs once
 * with an IPv4 client and once with an IPv6 client.
 *
 * <p>If an ICMPv6 error reports an MTU below 1,280, the data path uses 1,280 (RFC 8201 section 4).
 */
final class CrossFamilyIcmpRows {

    /** The longest quoted payload that fits in a 576-byte ICMP error. */
    private static final int MAX_QUOTED_BYTES = 528;

    private static final int INTERNETWORK_CONTROL = 0xc0;
    private static final int NONE = -1;

    /**
     * Maps each byte offset in the IPv4 header to the matching offset in the IPv6 header (RFC 7915 figure 3). ICMP
     * "parameter problem" errors contain such offsets. The last entry tests an offset beyond the IPv4 header.
     */
    private static final int[] POINTERS_TO_V6 = {
        0, 1, 4, 4, NONE, NONE, NONE, NONE, 7, 6, NONE, NONE, 8, 8, 8, 8, 24, 24, 24, 24, NONE
    };

    /** Maps byte offsets in the IPv6 header to offsets in the IPv4 header (RFC 7915 figure 6). */
    private static final int[] POINTERS_TO_V4 = {0, 1, NONE, NONE, 2, 2, 9, 8};

    /** An ICMP header. {@code rest} is its second 32-bit word, which holds an MTU or a pointer. */
    private record Header(int type, int code, int rest) {}

    /** An ICMP header and its expected translation. The translation is empty if the error must be dropped. */
    private record Mapping(Header original, Optional<Header> translated) {}

    private CrossFamilyIcmpRows() {}

    private static Mapping mapping(int type, int code, int rest, int newType, int newCode, int newRest) {
        return new Mapping(new Header(type, code, rest), Optional.of(new Header(newType, newCode, newRest)));
    }

    private static Mapping dropped(int type, int code, int rest) {
        return new Mapping(new Header(type, code, rest), Optional.empty());
    }

    private static List<Mapping> fromV4() {
        List<Mapping> mappings = new ArrayList<>();
        IntStream.of(0, 1, 5, 6, 7, 8, 11, 12).forEach(code -> mappings.add(mapping(3, code, 0, 1, 0, 0)));
        IntStream.of(9, 10, 13, 15).forEach(code -> mappings.add(mapping(3, code, 0, 1, 1, 0)));
        IntStream.of(14, 16, 41, 255).forEach(code -> mappings.add(dropped(3, code, 0)));
        mappings.add(mapping(3, 2, 0, 4, 1, 6));
        mappings.add(mapping(3, 3, 0, 1, 4, 0));
        mappings.add(mapping(3, 4, 1400, 2, 0, 1420));
        mappings.add(mapping(3, 4, 1261, 2, 0, 1281));
        IntStream.of(0, 68, 1260).forEach(mtu -> mappings.add(mapping(3, 4, mtu, 2, 0, 1280)));
        mappings.add(mapping(3, 4, 34 << 16 | 1400, 2, 0, 1420)); // 34 is RFC 4884's length field, not part of the MTU
        IntStream.of(0, 1).forEach(code -> mappings.add(mapping(11, code, 0, 3, code, 0)));
        for (int pointer = 0; pointer < POINTERS_TO_V6.length; pointer++) {
            int mapped = POINTERS_TO_V6[pointer];
            mappings.add(mapped == NONE ? dropped(12, 0, pointer << 24) : mapping(12, 0, pointer << 24, 4, 0, mapped));
        }
        mappings.add(mapping(12, 2, 2 << 24, 4, 0, 4));
        IntStream.of(1, 3).forEach(code -> mappings.add(dropped(12, code, 0)));
        return mappings;
    }

    private static List<Mapping> fromV6() {
        List<Mapping> mappings = new ArrayList<>();
        IntStream.of(0, 2, 3).forEach(code -> mappings.add(mapping(1, code, 0, 3, 1, 0)));
        mappings.add(mapping(1, 1, 0, 3, 10, 0));
        mappings.add(mapping(1, 4, 0, 3, 3, 0));
        IntStream.of(5, 6, 255).forEach(code -> mappings.add(dropped(1, code, 0)));
        mappings.add(mapping(2, 0, 1400, 3, 4, 1380));
        // The minimum IPv6 MTU is 1280 (RFC 8201 section 4).
        IntStream.of(0, 1279, 1280).forEach(mtu -> mappings.add(mapping(2, 0, mtu, 3, 4, 1260)));
        mappings.add(mapping(2, 0, 0x10000 + 600, 3, 4, 0xffff - 20));
        IntStream.of(0, 1).forEach(code -> mappings.add(mapping(3, code, 0, 11, code, 0)));
        for (int pointer = 0; pointer <= 40; pointer++) {
            int mapped = pointer < 8 ? POINTERS_TO_V4[pointer] : pointer < 24 ? 12 : pointer < 40 ? 16 : NONE;
            mappings.add(mapped == NONE ? dropped(4, 0, pointer) : mapping(4, 0, pointer, 12, 0, mapped << 24));
        }
        mappings.add(mapping(4, 1, 6, 3, 2, 0));
        IntStream.of(2, 3).forEach(code -> mappings.add(dropped(4, code, 0)));
        return mappings;
    }

    static List<Row> all() {
        return List.of(
                mappingRow("each ICMP error becomes its ICMPv6 counterpart, or is dropped", Family.V4, fromV4()),
                mappingRow("each ICMPv6 error becomes its ICMP counterpart, or is dropped", Family.V6, fromV6()),
                row("an error quotes as much of a datagram as fits in 576 bytes of IPv4", script -> {
                    CrossFamilyConnection flow = start(script).establishUdp();
                    for (End end : flow.ends()) {
                        Packet original = end.peer().packet(flow.datagram(1400));
                        for (int quotedBytes : new int[] {8, 9, 527, 528, 529, 1184}) {
                            assertTranslated(
                                    end,
                                    tooBig(end, end.peer().translated(original), quotedBytes),
                                    original,
                                    quotedBytes);
                        }
                    }
                }),
                row("an error that quotes only the ports and the sequence number is translated", script -> {
                    for (End end : start(script).connect().ends()) {
                        Packet original = end.peer().packet(CrossFamilyConnection.segment(100));
                        assertTranslated(end, tooBig(end, end.peer().translated(original), 8), original, 8);
                    }
                }),
                row("an error about the first packet reaches the client", script -> {
                    CrossFamilyConnection connection = start(script).sendSyn();
                    Packet error = tooBig(
                            connection.server(), connection.client().translated(connection.syn()), MAX_QUOTED_BYTES);
                    assertTranslated(connection.server(), error, connection.syn(), MAX_QUOTED_BYTES);
                }),
                row("the MTU for an IPv4 sender also allows for a quoted fragment header", script -> {
                    CrossFamilyConnection flow = start(script).establishUdp();
                    End end = flow.end(Family.V6);
                    Packet original = end.peer().packet(flow.datagram(3000));
                    Packet error = error(
                            end,
                            new Header(2, 0, 1400),
                            quote(end.peer().translatedFragments(original, 1400).getFirst(), 100));
                    Packet first =
                            original.with(original.fragments(1400).getFirst().transport());
                    end.assertDelivered(end.send(error), error, translated(end, new Header(3, 4, 1372), first, 100));
                }),
                row("a damaged error does not get a new checksum", script -> {
                            for (End end : start(script).connect().ends()) {
                                byte[] frame = tooBig(
                                                end,
                                                end.peer()
                                                        .translated(
                                                                end.peer().packet(CrossFamilyConnection.segment(100))),
                                                100)
                                        .frame();
                                frame[frame.length - 1] ^= 1;
                                script.injectAt(script.hook(), end.side(), frame)
                                        .dropped(Reason.UNTRANSLATABLE);
                            }
                        })
                        .counting(Reason.UNTRANSLATABLE),
                row("an error about another connection is left to the kernel", script -> {
                            CrossFamilyConnection otherConnection =
                                    start(script).connect().fromPort(7).withSource(Modes.HOST, Modes.FIRST_PORT + 1);
                            for (End end : otherConnection.ends()) {
                                end.send(tooBig(
                                                end,
                                                end.peer()
                                                        .translated(
                                                                end.peer().packet(CrossFamilyConnection.segment(3))),
                                                100))
                                        .passed(Reason.ICMP_UNMATCHED);
                            }
                        })
                        .counting(Reason.ICMP_UNMATCHED));
    }

    private static CrossFamilyConnection start(PacketScript script) {
        script.path().disableChecksumOffload(true);
        return CrossFamilyConnection.start(script);
    }

    private static Row mappingRow(String description, Family family, List<Mapping> mappings) {
        return row(description, script -> {
                    End end = start(script).connect().end(family);
                    Packet original = end.peer().packet(CrossFamilyConnection.segment(31));
                    byte[] quote = end.peer().translated(original).ipBytes();
                    for (Mapping mapping : mappings) {
                        Packet error = error(end, mapping.original(), quote);
                        try {
                            mapping.translated()
                                    .ifPresentOrElse(
                                            header -> end.assertDelivered(
                                                    end.send(error),
                                                    error,
                                                    translated(end, header, original, MAX_QUOTED_BYTES)),
                                            () -> end.send(error).dropped(Reason.UNTRANSLATABLE));
                        } catch (AssertionError e) {
                            throw new AssertionError(mapping + ": " + e.getMessage(), e);
                        }
                    }
                })
                .counting(Reason.UNTRANSLATABLE);
    }

    /** Returns a packet's IP headers, followed by at most {@code bytes} bytes of its IP payload. */
    private static byte[] quote(Packet packet, int bytes) {
        byte[] ipPacket = packet.ipBytes();
        return Arrays.copyOf(ipPacket, ipPacket.length - Math.max(0, packet.transportBytes().length - bytes));
    }

    /** Builds an ICMP error from the router at the given end of the connection. */
    private static Packet error(End end, Header header, byte[] quote) {
        return Packet.between(
                end.family(),
                end.isClient() ? ROUTER : SERVER_ROUTER,
                end.isClient() ? VIP : end.connection().source(),
                new Icmp(end.family(), header.type(), header.code(), header.rest(), quote));
    }

    /** Returns an error that reports a path MTU of 1,300 bytes. */
    static Packet tooBig(End end, Packet original, int quotedBytes) {
        return error(
                end,
                end.family() == Family.V4 ? new Header(3, 4, 1300) : new Header(2, 0, 1300),
                quote(original, quotedBytes));
    }

    /**
     * Sends an ICMP error that was built by {@link #tooBig}. Asserts that the other end of the connection receives a
     * translated error that quotes {@code original}.
     */
    static void assertTranslated(End end, Packet error, Packet original, int quotedBytes) {
        Header header = end.family() == Family.V4 ? new Header(2, 0, 1320) : new Header(3, 4, 1280);
        end.assertDelivered(
                end.send(error), error, translated(end, header, original, Math.min(quotedBytes, MAX_QUOTED_BYTES)));
    }

    /**
     * Builds the ICMP error that the sender of {@code original} should receive after IPv4/IPv6 translation. Weir builds
     * the outer IP header from scratch, so fields such as the traffic class have fixed values.
     */
    private static Packet translated(End end, Header header, Packet original, int quotedBytes) {
        Family family = end.peer().family();
        Icmp icmp = new Icmp(
                family,
                header.type(),
                header.code(),
                header.rest(),
                quote(original.withIdentification(0), quotedBytes));
        return SnatConnection.replyTo(original, icmp).withTrafficClass(family == Family.V4 ? INTERNETWORK_CONTROL : 0);
    }
}
