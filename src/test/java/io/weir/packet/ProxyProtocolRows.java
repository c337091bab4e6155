// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Story.CLIENT_ISN;
import static io.weir.packet.Story.TARGET_ISN;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.PSH;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;

/** Test cases for inserting the PROXY protocol header, in NAT and in full NAT. */
final class ProxyProtocolRows {

    private static final Modes V1 = Modes.of(Flag.PROXY_V1);
    private static final Modes V2 = Modes.of(Flag.PROXY_V2);
    static final byte[] NOTHING = {};
    static final byte[] DATA = {'h', 'i'};
    static final byte[] TIMESTAMP = HexFormat.of().parseHex("0101080a0000000700000009");
    static final int FIRST = CLIENT_ISN + 1;

    private ProxyProtocolRows() {}

    /** A test connection from CLIENT in NAT mode, together with the PROXY header that its target must receive. */
    record Headed(Story story, byte[] header) {

        static Headed v2(Story story) {
            story.forwardBy(V2);
            return new Headed(story, v2Header(story.family()));
        }

        Packet request(int flags, int sequence, byte[] options, byte[] data) {
            return Packet.between(
                    story.family(),
                    CLIENT,
                    VIP,
                    new Tcp(
                            CLIENT.port(),
                            VIP.port(),
                            flags,
                            sequence,
                            flags == SYN ? 0 : TARGET_ISN + 1,
                            options,
                            data));
        }

        Packet reply(int flags, int acknowledgment) {
            return story.tcp(TARGET, CLIENT, flags, flags == ACK ? TARGET_ISN + 1 : TARGET_ISN, acknowledgment);
        }

        Step syn(int sequence) {
            return story.client(request(SYN, sequence, NOTHING, NOTHING)).counting(Count.SYNS);
        }

        Headed begins() {
            syn(CLIENT_ISN).sent(story.forwarded(request(SYN, CLIENT_ISN - header.length, NOTHING, NOTHING)));
            return this;
        }

        Headed isAccepted() {
            story.leaves(
                    story.target(reply(SYN | ACK, FIRST - header.length)), story.returned(reply(SYN | ACK, FIRST)));
            return this;
        }

        Packet segment() {
            return request(PSH | ACK, FIRST - header.length, TIMESTAMP, header).withIdentification(0);
        }

        /** Expects that the client's packet is replaced with the PROXY header. */
        Headed sendsHeader(int flags, byte[] data) {
            story.client(request(flags, FIRST, TIMESTAMP, data)).sent(story.forwarded(segment()));
            return this;
        }

        /** Sends the client's first data, and expects Weir to prepend the PROXY header. */
        Headed sendsHeaderWith(byte[] data) {
            byte[] both = ByteBuffer.allocate(header.length + data.length)
                    .put(header)
                    .put(data)
                    .array();
            story.client(request(ACK, FIRST, TIMESTAMP, data))
                    .sent(story.forwarded(request(PSH | ACK, FIRST - header.length, TIMESTAMP, both)
                            .withIdentification(0)));
            return this;
        }

        void isAcknowledged() {
            story.leaves(
                    story.target(reply(ACK, FIRST)).counting(Count.HANDSHAKES).confirming(TARGET),
                    story.returned(reply(ACK, FIRST)));
        }

        void opens() {
            begins().isAccepted().sendsHeader(ACK, NOTHING).isAcknowledged();
        }
    }

    static List<Row> all() {
        return Stream.of(headers(), forgeries()).flatMap(List::stream).toList();
    }

    private static List<Row> headers() {
        return List.of(
                Row.of("the handshake's ACK becomes the PROXY header, and later packets keep their numbers", story -> {
                            Headed.v2(story).opens();
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                        })
                        .everywhere(),
                Row.of("version 1 is a line of text", story -> {
                    story.forwardBy(V1);
                    String line = story.v4()
                            ? "PROXY TCP4 192.0.2.10 203.0.113.1 40000 80\r\n"
                            : "PROXY TCP6 2001:db8:c::10 2001:db8:a::1 40000 80\r\n";
                    new Headed(story, line.getBytes(StandardCharsets.US_ASCII)).opens();
                }),
                Row.of("version 1 writes IPv6 addresses as RFC 5952 does", story -> {
                            story.forwardBy(V1);
                            for (String client : List.of(
                                    "2001:0:0:1::1",
                                    "2001::1:0:0:1:1",
                                    "2001:db8::",
                                    "2001:db8:0:1:1:1:1:1",
                                    "::2:3",
                                    "ffe:ffff:ffff:ffff:ffff:ffff:ffff:ffff")) {
                                int length = ("PROXY TCP6 " + client + " 2001:db8:a::1 9 80\r\n").length();
                                Headed any = new Headed(story, NOTHING);
                                story.client(any.request(SYN, CLIENT_ISN, NOTHING, NOTHING)
                                                .outOf(IpAddress.parse(client), 9))
                                        .counting(Count.SYNS)
                                        .sent(story.forwarded(any.request(SYN, CLIENT_ISN - length, NOTHING, NOTHING)
                                                .outOf(IpAddress.parse(client), 9)));
                            }
                        })
                        .in(Family.V6),
                Row.of("in full NAT the header names the client, and the packet has the NAT source", story -> {
                    story.forwardBy(Modes.of(Flag.FULL_NAT, Flag.PROXY_V2));
                    Headed headed = new Headed(story, v2Header(story.family()));
                    Translated source = Translated.usual(story);
                    int length = headed.header().length;
                    headed.syn(CLIENT_ISN)
                            .sent(source.forwarded(headed.request(SYN, CLIENT_ISN - length, NOTHING, NOTHING)));
                    story.target(source.reply(headed.reply(SYN | ACK, FIRST - length)))
                            .sent(source.returned(headed.reply(SYN | ACK, FIRST)));
                    story.client(headed.request(ACK, FIRST, TIMESTAMP, NOTHING))
                            .sent(source.forwarded(headed.segment()));
                    story.target(source.reply(headed.reply(ACK, FIRST)))
                            .counting(Count.HANDSHAKES)
                            .confirming(TARGET)
                            .sent(source.returned(headed.reply(ACK, FIRST)));
                    source.exchanges();
                }),
                Row.of("the header is repeated until it is acknowledged, but not for each packet", story -> {
                            Headed headed =
                                    Headed.v2(story).begins().isAccepted().sendsHeader(ACK | PSH | FIN, DATA);
                            story.client(headed.request(ACK, FIRST, TIMESTAMP, NOTHING))
                                    .dropped(Reason.HEADER_PENDING);
                            story.target(headed.reply(ACK, FIRST - headed.header().length))
                                    .dropped(Reason.HEADER_PENDING);
                            story.later(0.2);
                            headed.sendsHeader(ACK, NOTHING);
                            story.later(100); // longer than the handshake timeout
                            headed.isAccepted().sendsHeader(ACK, NOTHING).isAcknowledged();
                        })
                        .everywhere()
                        .counting(Reason.HEADER_PENDING),
                Row.of(
                        "the client's first bytes travel with the header each time, if they fit in 1,280 bytes",
                        story -> {
                            Headed headed = Headed.v2(story).begins().isAccepted();
                            byte[] largest = new byte[1280 - headed.segment().network().length];
                            Arrays.fill(largest, (byte) 7);
                            headed.sendsHeaderWith(DATA)
                                    .sendsHeaderWith(new byte[] {1, 2, 3})
                                    .sendsHeaderWith(largest)
                                    .isAcknowledged();
                            story.asks(headed.request(ACK, FIRST, TIMESTAMP, DATA));
                        }),
                Row.of("no other byte and no FIN passes before the header is acknowledged", story -> {
                            Headed headed =
                                    Headed.v2(story).begins().isAccepted().sendsHeader(ACK, NOTHING);
                            byte[] tooLarge = new byte[1281 - headed.segment().network().length];
                            List<Packet> early = List.of(
                                    headed.request(ACK, FIRST, TIMESTAMP, tooLarge),
                                    headed.request(ACK, FIRST + DATA.length, TIMESTAMP, DATA),
                                    headed.request(ACK | FIN, FIRST, TIMESTAMP, NOTHING));
                            early.forEach(packet -> story.client(packet).dropped(Reason.HEADER_PENDING));
                            headed.isAcknowledged();
                            early.forEach(story::asks);
                        })
                        .counting(Reason.HEADER_PENDING),
                Row.of("damaged bytes do not get a new checksum with the header", story -> {
                            Headed headed =
                                    Headed.v2(story).begins().isAccepted().sendsHeader(ACK, NOTHING);
                            byte[] frame =
                                    headed.request(ACK, FIRST, TIMESTAMP, DATA).frame();
                            frame[frame.length - 1]++;
                            story.at(story.hook(), Side.CLIENTS, frame).dropped(Reason.HEADER_PENDING);
                        })
                        .counting(Reason.HEADER_PENDING),
                Row.of("a refusal and an ICMP error reach the client with the numbers of its own SYN", story -> {
                    Headed headed = Headed.v2(story).begins();
                    Packet shifted = headed.request(SYN, CLIENT_ISN - headed.header().length, NOTHING, NOTHING);
                    story.target(FullNatRows.error(story, TARGET, CLIENT, shifted.toward(TARGET)))
                            .sent(FullNatRows.error(
                                            story, VIP, CLIENT, headed.request(SYN, CLIENT_ISN, NOTHING, NOTHING))
                                    .routed(Side.CLIENTS, CLIENT));
                    story.target(headed.reply(RST | ACK, FIRST - headed.header().length))
                            .counting(Count.HANDSHAKE_RESETS)
                            .sent(story.returned(headed.reply(RST | ACK, FIRST)));
                }));
    }

    private static List<Row> forgeries() {
        return List.of(
                Row.of("a SYN with data is dropped, and one that asks for Fast Open loses the option", story -> {
                            Headed headed = Headed.v2(story);
                            story.client(headed.request(SYN, CLIENT_ISN, NOTHING, DATA))
                                    .counting(Count.SYNS)
                                    .dropped(Reason.HEADER_PENDING);
                            story.client(headed.request(SYN, CLIENT_ISN, new byte[] {34, 2, 1, 1}, NOTHING))
                                    .sent(story.forwarded(headed.request(
                                            SYN,
                                            CLIENT_ISN - headed.header().length,
                                            new byte[] {1, 1, 1, 1},
                                            NOTHING)));
                        })
                        .counting(Reason.HEADER_PENDING),
                Row.of("client data never replaces the header", story -> {
                            Headed headed = Headed.v2(story).begins();
                            Packet forged = headed.request(ACK, FIRST - headed.header().length, TIMESTAMP, DATA);
                            story.client(forged).dropped(Reason.HEADER_PENDING);
                            headed.isAccepted();
                            story.client(story.tcp(CLIENT, VIP, ACK, FIRST, TARGET_ISN + 2))
                                    .dropped(Reason.HEADER_PENDING);
                            story.client(forged).sent(story.forwarded(headed.segment()));
                            story.client(forged).dropped(Reason.HEADER_PENDING);
                        })
                        .counting(Reason.HEADER_PENDING),
                Row.of(
                                "a SYN with another sequence number restarts the handshake, and the earlier SYN-ACK is ignored",
                                story -> {
                                    Headed headed = Headed.v2(story).begins().isAccepted();
                                    headed.syn(7)
                                            .sent(story.forwarded(
                                                    headed.request(SYN, 7 - headed.header().length, NOTHING, NOTHING)));
                                    headed.isAccepted();
                                    story.client(headed.request(ACK, FIRST - headed.header().length, TIMESTAMP, DATA))
                                            .dropped(Reason.HEADER_PENDING);
                                })
                        .counting(Reason.HEADER_PENDING),
                Row.of("the next connection of a port gets a header too, also if the first one had none", story -> {
                            story.handshake();
                            Headed headed = Headed.v2(story).begins();
                            story.leaves(
                                    story.target(headed.reply(SYN | ACK, FIRST - headed.header().length))
                                            .ending(TARGET),
                                    story.returned(headed.reply(SYN | ACK, FIRST)));
                            headed.sendsHeader(ACK, NOTHING).isAcknowledged();
                        })
                        .everywhere(),
                Row.of("a listener with the PROXY protocol resets mid-stream connections", story -> {
                            Packet data = Headed.v2(story).request(ACK, FIRST, NOTHING, DATA);
                            story.client(data).answered(Reason.CONNECTION_UNKNOWN, Translated.reset(data));
                        })
                        .counting(Reason.CONNECTION_UNKNOWN));
    }

    static byte[] v2Header(Family family) {
        HexFormat hex = HexFormat.of();
        return hex.parseHex("0d0a0d0a000d0a515549540a21" + (family == Family.V4 ? "11000c" : "210024")
                + hex.formatHex(CLIENT.address(family).bytes())
                + hex.formatHex(VIP.address(family).bytes()) + "9c400050");
    }
}
