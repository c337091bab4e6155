// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.CrossFamilyRows.row;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.VIP;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Crossing.End;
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

    /**
     * A translated ICMP error quotes at most this many bytes after the original packet's IP header. The limit keeps an
     * IPv4 error within 576 bytes.
     */
    private static final int QUOTED_BYTES = 528;

    private static final int INTERNETWORK_CONTROL = 0xc0;
    private static final int NONE = -1;

    /**
     * Maps each byte offset in the IPv4 header to the matching offset in the IPv6 header (RFC 7915 figure 3). ICMP
     * "parameter problem" errors contain such offsets. The last entry tests an offset beyond the IPv4 header.
     */
    private static final int[] POINTERS_TO_V6 = {
        0, 1, 4, 4, NONE, NONE, NONE, NONE, 7, 6, NONE, NONE, 8, 8, 8, 8, 24, 24, 24, 24, NONE
    };

    /**
     * Translates the pointer of an ICMPv6 "parameter problem" error to an offset in the IPv4 header (RFC 7915 figure
     * 6). Covers only the first 8 bytes of the IPv6 header, which precede the addresses.
     */
    private static final int[] POINTERS_TO_V4 = {0, 1, NONE, NONE, 2, 2, 9, 8};

    /** An ICMP header. {@code rest} is its second 32-bit word, which holds an MTU or a pointer. */
    private record Header(int type, int code, int rest) {}

    /** An ICMP header and its expected translation. The translation is empty if the error must be dropped. */
    private record Mapping(Header original, Optional<Header> translated) {}

    private CrossFamilyIcmpRows() {}

    private static Mapping maps(int type, int code, int rest, int newType, int newCode, int newRest) {
        return new Mapping(new Header(type, code, rest), Optional.of(new Header(newType, newCode, newRest)));
    }

    private static Mapping drops(int type, int code, int rest) {
        return new Mapping(new Header(type, code, rest), Optional.empty());
    }

    private static List<Mapping> fromV4() {
        List<Mapping> all = new ArrayList<>();
        IntStream.of(0, 1, 5, 6, 7, 8, 11, 12).forEach(code -> all.add(maps(3, code, 0, 1, 0, 0)));
        IntStream.of(9, 10, 13, 15).forEach(code -> all.add(maps(3, code, 0, 1, 1, 0)));
        IntStream.of(14, 16, 41, 255).forEach(code -> all.add(drops(3, code, 0)));
        all.add(maps(3, 2, 0, 4, 1, 6));
        all.add(maps(3, 3, 0, 1, 4, 0));
        all.add(maps(3, 4, 1400, 2, 0, 1420));
        all.add(maps(3, 4, 1261, 2, 0, 1281));
        IntStream.of(0, 68, 1260).forEach(mtu -> all.add(maps(3, 4, mtu, 2, 0, 1280)));
        all.add(maps(3, 4, 34 << 16 | 1400, 2, 0, 1420)); // 34 is RFC 4884's length field, not part of the MTU
        IntStream.of(0, 1).forEach(code -> all.add(maps(11, code, 0, 3, code, 0)));
        for (int pointer = 0; pointer < POINTERS_TO_V6.length; pointer++) {
            int mapped = POINTERS_TO_V6[pointer];
            all.add(mapped == NONE ? drops(12, 0, pointer << 24) : maps(12, 0, pointer << 24, 4, 0, mapped));
        }
        all.add(maps(12, 2, 2 << 24, 4, 0, 4));
        IntStream.of(1, 3).forEach(code -> all.add(drops(12, code, 0)));
        return all;
    }

    private static List<Mapping> fromV6() {
        List<Mapping> all = new ArrayList<>();
        IntStream.of(0, 2, 3).forEach(code -> all.add(maps(1, code, 0, 3, 1, 0)));
        all.add(maps(1, 1, 0, 3, 10, 0));
        all.add(maps(1, 4, 0, 3, 3, 0));
        IntStream.of(5, 6, 255).forEach(code -> all.add(drops(1, code, 0)));
        all.add(maps(2, 0, 1400, 3, 4, 1380));
        // The minimum IPv6 MTU is 1280 (RFC 8201 section 4).
        IntStream.of(0, 1279, 1280).forEach(mtu -> all.add(maps(2, 0, mtu, 3, 4, 1260)));
        all.add(maps(2, 0, 0x10000 + 600, 3, 4, 0xffff - 20));
        IntStream.of(0, 1).forEach(code -> all.add(maps(3, code, 0, 11, code, 0)));
        for (int pointer = 0; pointer <= 40; pointer++) {
            int mapped = pointer < 8 ? POINTERS_TO_V4[pointer] : pointer < 24 ? 12 : pointer < 40 ? 16 : NONE;
            all.add(mapped == NONE ? drops(4, 0, pointer) : maps(4, 0, pointer, 12, 0, mapped << 24));
        }
        all.add(maps(4, 1, 6, 3, 2, 0));
        IntStream.of(2, 3).forEach(code -> all.add(drops(4, code, 0)));
        return all;
    }

    static List<Row> all() {
        return List.of(
                table("each ICMP error becomes its ICMPv6 counterpart, or is dropped", Family.V4, fromV4()),
                table("each ICMPv6 error becomes its ICMP counterpart, or is dropped", Family.V6, fromV6()),
                row("an error quotes as much of a datagram as fits in 576 bytes of IPv4", story -> {
                    Crossing flow = start(story).associates();
                    for (End end : flow.ends()) {
                        Packet original = end.peer().packet(flow.datagram(1400));
                        for (int quoted : new int[] {8, 9, 527, 528, 529, 1184}) {
                            passes(end, tooBig(end, end.peer().translated(original), quoted), original, quoted);
                        }
                    }
                }),
                row("an error that quotes only the ports and the sequence number is translated", story -> {
                    for (End end : start(story).connects().ends()) {
                        Packet original = end.peer().packet(Crossing.segment(100));
                        passes(end, tooBig(end, end.peer().translated(original), 8), original, 8);
                    }
                }),
                row("an error about the first packet reaches the client", story -> {
                    Crossing connection = start(story).begins();
                    Packet error =
                            tooBig(connection.server(), connection.client().translated(connection.syn()), QUOTED_BYTES);
                    passes(connection.server(), error, connection.syn(), QUOTED_BYTES);
                }),
                row("the MTU for an IPv4 sender also allows for a quoted fragment header", story -> {
                    Crossing flow = start(story).associates();
                    End end = flow.end(Family.V6);
                    Packet original = end.peer().packet(flow.datagram(3000));
                    Packet error = error(
                            end,
                            new Header(2, 0, 1400),
                            quote(end.peer().translatedPieces(original, 1400).getFirst(), 100));
                    Packet first =
                            original.with(original.pieces(1400).getFirst().transport());
                    end.arrives(end.sends(error), error, translated(end, new Header(3, 4, 1372), first, 100));
                }),
                row("a damaged error does not get a new checksum", story -> {
                            for (End end : start(story).connects().ends()) {
                                byte[] frame = tooBig(
                                                end,
                                                end.peer().translated(end.peer().packet(Crossing.segment(100))),
                                                100)
                                        .frame();
                                frame[frame.length - 1] ^= 1;
                                story.at(story.hook(), end.side(), frame).dropped(Reason.UNTRANSLATABLE);
                            }
                        })
                        .counting(Reason.UNTRANSLATABLE),
                row("an error about another connection is left to the kernel", story -> {
                            Crossing stranger =
                                    start(story).connects().fromPort(7).as(Modes.HOST, Modes.FIRST_PORT + 1);
                            for (End end : stranger.ends()) {
                                end.sends(tooBig(
                                                end,
                                                end.peer().translated(end.peer().packet(Crossing.segment(3))),
                                                100))
                                        .passed(Reason.ICMP_UNMATCHED);
                            }
                        })
                        .counting(Reason.ICMP_UNMATCHED));
    }

    private static Crossing start(Story story) {
        story.path().forgetSums(true);
        return Crossing.start(story);
    }

    private static Row table(String sentence, Family family, List<Mapping> mappings) {
        return row(sentence, story -> {
                    End end = start(story).connects().end(family);
                    Packet original = end.peer().packet(Crossing.segment(31));
                    byte[] quote = end.peer().translated(original).network();
                    for (Mapping mapping : mappings) {
                        Packet error = error(end, mapping.original(), quote);
                        try {
                            mapping.translated()
                                    .ifPresentOrElse(
                                            header -> end.arrives(
                                                    end.sends(error),
                                                    error,
                                                    translated(end, header, original, QUOTED_BYTES)),
                                            () -> end.sends(error).dropped(Reason.UNTRANSLATABLE));
                        } catch (AssertionError failed) {
                            throw new AssertionError(mapping + ": " + failed.getMessage(), failed);
                        }
                    }
                })
                .counting(Reason.UNTRANSLATABLE);
    }

    /** Returns a packet's IP headers, followed by at most {@code bytes} bytes of its IP payload. */
    private static byte[] quote(Packet packet, int bytes) {
        byte[] whole = packet.network();
        return Arrays.copyOf(whole, whole.length - Math.max(0, packet.transportBytes().length - bytes));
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
    static Packet tooBig(End end, Packet about, int quoted) {
        return error(
                end, end.family() == Family.V4 ? new Header(3, 4, 1300) : new Header(2, 0, 1300), quote(about, quoted));
    }

    /**
     * Sends an ICMP error that was built by {@link #tooBig}. Asserts that the other end of the connection receives a
     * translated error that quotes {@code original}.
     */
    static void passes(End end, Packet error, Packet original, int quoted) {
        Header header = end.family() == Family.V4 ? new Header(2, 0, 1320) : new Header(3, 4, 1280);
        end.arrives(end.sends(error), error, translated(end, header, original, Math.min(quoted, QUOTED_BYTES)));
    }

    /**
     * Builds the ICMP error that the sender of {@code original} should receive after IPv4/IPv6 translation. Weir builds
     * the outer IP header from scratch, so fields such as the traffic class have fixed values.
     */
    private static Packet translated(End end, Header header, Packet original, int quoted) {
        Family family = end.peer().family();
        Icmp icmp = new Icmp(
                family, header.type(), header.code(), header.rest(), quote(original.withIdentification(0), quoted));
        return Translated.answer(original, icmp).withTrafficClass(family == Family.V4 ? INTERNETWORK_CONTROL : 0);
    }
}
