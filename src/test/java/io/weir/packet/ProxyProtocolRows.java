// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PacketScript.CLIENT_ISN;
import static io.weir.packet.PacketScript.TARGET_ISN;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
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
    static final Modes FULL_NAT_V2 = Modes.of(Flag.FULL_NAT, Flag.PROXY_V2);
    static final byte[] EMPTY = {};
    static final byte[] DATA = {'h', 'i'};
    static final byte[] TIMESTAMP_OPTION = HexFormat.of().parseHex("0101080a0000000700000009");
    static final int FIRST_SEQ = CLIENT_ISN + 1;

    private ProxyProtocolRows() {}

    /** A test connection from CLIENT in NAT mode, together with the PROXY header that its target must receive. */
    record ProxiedConnection(PacketScript script, byte[] header) {

        static ProxiedConnection v1(PacketScript script) {
            script.setModes(V1);
            String line = script.isV4()
                    ? "PROXY TCP4 192.0.2.10 203.0.113.1 40000 80\r\n"
                    : "PROXY TCP6 2001:db8:c::10 2001:db8:a::1 40000 80\r\n";
            return new ProxiedConnection(script, line.getBytes(StandardCharsets.US_ASCII));
        }

        static ProxiedConnection v2(PacketScript script) {
            script.setModes(V2);
            return new ProxiedConnection(script, v2Header(script.family()));
        }

        Packet request(int flags, int sequence, byte[] options, byte[] data) {
            return Packet.between(
                    script.family(),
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
            return script.tcp(TARGET, CLIENT, flags, flags == ACK ? TARGET_ISN + 1 : TARGET_ISN, acknowledgment);
        }

        Step syn(int sequence) {
            return script.fromClient(request(SYN, sequence, EMPTY, EMPTY)).counting(Count.SYNS);
        }

        ProxiedConnection sendSyn() {
            syn(CLIENT_ISN).sent(script.forwarded(request(SYN, CLIENT_ISN - header.length, EMPTY, EMPTY)));
            return this;
        }

        ProxiedConnection sendSynAck() {
            script.expectSent(
                    script.fromTarget(reply(SYN | ACK, FIRST_SEQ - header.length)),
                    script.returned(reply(SYN | ACK, FIRST_SEQ)));
            return this;
        }

        Packet headerSegment() {
            return headerSegmentWith(TIMESTAMP_OPTION, EMPTY);
        }

        /** Expects that the client's packet is replaced with the PROXY header. */
        ProxiedConnection expectHeader(int flags, byte[] data) {
            script.fromClientResized(request(flags, FIRST_SEQ, TIMESTAMP_OPTION, data))
                    .sent(script.forwarded(headerSegment()));
            return this;
        }

        Packet headerSegmentWith(byte[] options, byte[] data) {
            byte[] payload = ByteBuffer.allocate(header.length + data.length)
                    .put(header)
                    .put(data)
                    .array();
            return request(PSH | ACK, FIRST_SEQ - header.length, options, payload)
                    .withIdentification(0);
        }

        /** Sends the client's first data, and expects Weir to prepend the PROXY header. */
        ProxiedConnection expectHeaderWith(byte[] data) {
            script.fromClientResized(request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, data))
                    .sent(script.forwarded(headerSegmentWith(TIMESTAMP_OPTION, data)));
            return this;
        }

        void acknowledgeHeader() {
            script.expectSent(
                    script.fromTarget(reply(ACK, FIRST_SEQ))
                            .counting(Count.HANDSHAKES)
                            .confirming(TARGET),
                    script.returned(reply(ACK, FIRST_SEQ)));
        }

        void connect() {
            sendSyn().sendSynAck().expectHeader(ACK, EMPTY).acknowledgeHeader();
        }
    }

    static List<Row> all() {
        return Stream.of(headers(), spoofing()).flatMap(List::stream).toList();
    }

    private static List<Row> headers() {
        return List.of(
                Row.of("the handshake's ACK becomes the PROXY header, and later packets keep their numbers", script -> {
                            ProxiedConnection.v2(script).connect();
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                        })
                        .atAllHooks(),
                Row.of("version 1 is a line of text", script -> {
                    ProxiedConnection.v1(script).connect();
                }),
                Row.of("version 1 writes IPv6 addresses as RFC 5952 does", script -> {
                            script.setModes(V1);
                            for (String client : List.of(
                                    "2001:0:0:1::1",
                                    "2001::1:0:0:1:1",
                                    "2001:db8::",
                                    "2001:db8:0:1:1:1:1:1",
                                    "::2:3",
                                    "ffe:ffff:ffff:ffff:ffff:ffff:ffff:ffff")) {
                                int length = ("PROXY TCP6 " + client + " 2001:db8:a::1 9 80\r\n").length();
                                ProxiedConnection builder = new ProxiedConnection(script, EMPTY);
                                script.fromClient(builder.request(SYN, CLIENT_ISN, EMPTY, EMPTY)
                                                .withSource(IpAddress.parse(client), 9))
                                        .counting(Count.SYNS)
                                        .sent(script.forwarded(builder.request(SYN, CLIENT_ISN - length, EMPTY, EMPTY)
                                                .withSource(IpAddress.parse(client), 9)));
                            }
                        })
                        .in(Family.V6),
                Row.of("in full NAT the header names the client, and the packet has the NAT source", script -> {
                    script.setModes(FULL_NAT_V2);
                    connectWithFullNat(script);
                }),
                Row.of("the header is repeated until it is acknowledged, but not for each packet", script -> {
                            ProxiedConnection proxied = ProxiedConnection.v2(script)
                                    .sendSyn()
                                    .sendSynAck()
                                    .expectHeader(ACK | PSH | FIN, DATA);
                            script.fromClient(proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, EMPTY))
                                    .dropped(Reason.HEADER_PENDING);
                            script.fromTarget(proxied.reply(ACK, FIRST_SEQ - proxied.header().length))
                                    .dropped(Reason.HEADER_PENDING);
                            script.advanceTime(0.2);
                            proxied.expectHeader(ACK, EMPTY);
                            script.advanceTime(100); // longer than the handshake timeout
                            proxied.sendSynAck().expectHeader(ACK, EMPTY).acknowledgeHeader();
                        })
                        .atAllHooks()
                        .counting(Reason.HEADER_PENDING),
                Row.of(
                        "the client's first bytes travel with the header each time, if they fit in 1,280 bytes",
                        script -> {
                            ProxiedConnection proxied =
                                    ProxiedConnection.v2(script).sendSyn().sendSynAck();
                            byte[] largest =
                                    new byte[1280 - proxied.headerSegment().ipBytes().length];
                            Arrays.fill(largest, (byte) 7);
                            proxied.expectHeaderWith(DATA)
                                    .expectHeaderWith(new byte[] {1, 2, 3})
                                    .expectHeaderWith(largest)
                                    .acknowledgeHeader();
                            script.sendRequest(proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, DATA));
                        }),
                Row.of("no other byte and no FIN passes before the header is acknowledged", script -> {
                            ProxiedConnection proxied = ProxiedConnection.v2(script)
                                    .sendSyn()
                                    .sendSynAck()
                                    .expectHeader(ACK, EMPTY);
                            byte[] tooLarge =
                                    new byte[1281 - proxied.headerSegment().ipBytes().length];
                            List<Packet> early = List.of(
                                    proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, tooLarge),
                                    proxied.request(ACK, FIRST_SEQ + DATA.length, TIMESTAMP_OPTION, DATA),
                                    proxied.request(ACK | FIN, FIRST_SEQ, TIMESTAMP_OPTION, EMPTY));
                            early.forEach(packet -> script.fromClient(packet).dropped(Reason.HEADER_PENDING));
                            proxied.acknowledgeHeader();
                            early.forEach(script::sendRequest);
                        })
                        .counting(Reason.HEADER_PENDING),
                Row.of("damaged bytes do not get a new checksum with the header", script -> {
                            ProxiedConnection proxied = ProxiedConnection.v2(script)
                                    .sendSyn()
                                    .sendSynAck()
                                    .expectHeader(ACK, EMPTY);
                            byte[] frame = proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, DATA)
                                    .frame();
                            frame[frame.length - 1]++;
                            script.injectAt(script.hook(), Side.CLIENTS, frame).dropped(Reason.HEADER_PENDING);
                        })
                        .at(Hook.INGRESS) // XDP keeps the wrong checksum instead; see FastProxyHeaderRows
                        .counting(Reason.HEADER_PENDING),
                Row.of("a refusal and an ICMP error reach the client with the numbers of its own SYN", script -> {
                    ProxiedConnection proxied = ProxiedConnection.v2(script).sendSyn();
                    Packet shifted = proxied.request(SYN, CLIENT_ISN - proxied.header().length, EMPTY, EMPTY);
                    script.fromTarget(FullNatRows.error(script, TARGET, CLIENT, shifted.withDestination(TARGET)))
                            .sent(FullNatRows.error(script, VIP, CLIENT, proxied.request(SYN, CLIENT_ISN, EMPTY, EMPTY))
                                    .routed(Side.CLIENTS, CLIENT));
                    script.fromTarget(proxied.reply(RST | ACK, FIRST_SEQ - proxied.header().length))
                            .counting(Count.HANDSHAKE_RESETS)
                            .sent(script.returned(proxied.reply(RST | ACK, FIRST_SEQ)));
                }),
                Row.of("a refusal that is translated at egress also gets the numbers of the client's SYN", script -> {
                            ProxiedConnection proxied =
                                    ProxiedConnection.v2(script).sendSyn();
                            Packet refusal = proxied.reply(RST | ACK, FIRST_SEQ - proxied.header().length);
                            script.fromTarget(refusal.tagged(7)).passed(Reason.REPLY_BY_STACK);
                            script.injectAt(Hook.EGRESS, Side.SERVERS, refusal.frame())
                                    .counting(Count.HANDSHAKE_RESETS)
                                    .translated(
                                            proxied.reply(RST | ACK, FIRST_SEQ).withSource(VIP));
                        })
                        .counting(Reason.REPLY_BY_STACK));
    }

    private static List<Row> spoofing() {
        return List.of(
                Row.of("a SYN with data is dropped, and one that asks for Fast Open loses the option", script -> {
                            ProxiedConnection proxied = ProxiedConnection.v2(script);
                            script.fromClient(proxied.request(SYN, CLIENT_ISN, EMPTY, DATA))
                                    .counting(Count.SYNS)
                                    .dropped(Reason.HEADER_PENDING);
                            script.fromClient(proxied.request(SYN, CLIENT_ISN, new byte[] {34, 2, 1, 1}, EMPTY))
                                    .sent(script.forwarded(proxied.request(
                                            SYN,
                                            CLIENT_ISN - proxied.header().length,
                                            new byte[] {1, 1, 1, 1},
                                            EMPTY)));
                        })
                        .counting(Reason.HEADER_PENDING),
                Row.of("client data never replaces the header", script -> {
                            ProxiedConnection proxied =
                                    ProxiedConnection.v2(script).sendSyn();
                            Packet forged =
                                    proxied.request(ACK, FIRST_SEQ - proxied.header().length, TIMESTAMP_OPTION, DATA);
                            script.fromClient(forged).dropped(Reason.HEADER_PENDING);
                            proxied.sendSynAck();
                            script.fromClient(script.tcp(CLIENT, VIP, ACK, FIRST_SEQ, TARGET_ISN + 2))
                                    .dropped(Reason.HEADER_PENDING);
                            script.fromClientResized(forged).sent(script.forwarded(proxied.headerSegment()));
                            script.fromClient(forged).dropped(Reason.HEADER_PENDING);
                        })
                        .counting(Reason.HEADER_PENDING),
                Row.of(
                                "a SYN with another sequence number restarts the handshake, and the earlier SYN-ACK is ignored",
                                script -> {
                                    ProxiedConnection proxied = ProxiedConnection.v2(script)
                                            .sendSyn()
                                            .sendSynAck();
                                    proxied.syn(7)
                                            .sent(script.forwarded(
                                                    proxied.request(SYN, 7 - proxied.header().length, EMPTY, EMPTY)));
                                    proxied.sendSynAck();
                                    script.fromClient(proxied.request(
                                                    ACK, FIRST_SEQ - proxied.header().length, TIMESTAMP_OPTION, DATA))
                                            .dropped(Reason.HEADER_PENDING);
                                })
                        .counting(Reason.HEADER_PENDING),
                Row.of(
                                "a SYN that restarts the handshake counts toward the rate limit, unlike a retransmission",
                                script -> {
                                    script.configure(setup -> setup.withLimits(RateLimitRows.perSourceLimit(1, 1)));
                                    ProxiedConnection proxied =
                                            ProxiedConnection.v2(script).sendSyn();
                                    Packet repeated = proxied.request(SYN, CLIENT_ISN, EMPTY, EMPTY);
                                    script.fromClient(repeated)
                                            .sent(script.forwarded(proxied.request(
                                                    SYN, CLIENT_ISN - proxied.header().length, EMPTY, EMPTY)));
                                    script.fromClient(proxied.request(SYN, 7, EMPTY, EMPTY))
                                            .dropped(Reason.SOURCE_LIMITED);
                                })
                        .counting(Reason.SOURCE_LIMITED),
                Row.of("the next connection of a port gets a header too, also if the first one had none", script -> {
                            script.handshake();
                            ProxiedConnection proxied =
                                    ProxiedConnection.v2(script).sendSyn();
                            script.expectSent(
                                    script.fromTarget(proxied.reply(SYN | ACK, FIRST_SEQ - proxied.header().length))
                                            .ending(TARGET),
                                    script.returned(proxied.reply(SYN | ACK, FIRST_SEQ)));
                            proxied.expectHeader(ACK, EMPTY).acknowledgeHeader();
                        })
                        .atAllHooks(),
                Row.of("a listener with the PROXY protocol resets mid-stream connections", script -> {
                            Packet data = ProxiedConnection.v2(script).request(ACK, FIRST_SEQ, EMPTY, DATA);
                            script.fromClientResized(data)
                                    .replied(Reason.CONNECTION_UNKNOWN, SnatConnection.reset(data));
                        })
                        .counting(Reason.CONNECTION_UNKNOWN));
    }

    static void connectWithFullNat(PacketScript script) {
        ProxiedConnection proxied = new ProxiedConnection(script, v2Header(script.family()));
        SnatConnection snat = SnatConnection.defaults(script);
        int length = proxied.header().length;
        proxied.syn(CLIENT_ISN).sent(snat.forwarded(proxied.request(SYN, CLIENT_ISN - length, EMPTY, EMPTY)));
        script.fromTarget(snat.reply(proxied.reply(SYN | ACK, FIRST_SEQ - length)))
                .sent(snat.returned(proxied.reply(SYN | ACK, FIRST_SEQ)));
        script.fromClientResized(proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, EMPTY))
                .sent(snat.forwarded(proxied.headerSegment()));
        script.fromTarget(snat.reply(proxied.reply(ACK, FIRST_SEQ)))
                .counting(Count.HANDSHAKES)
                .confirming(TARGET)
                .sent(snat.returned(proxied.reply(ACK, FIRST_SEQ)));
        snat.exchangeData();
    }

    static byte[] v2Header(Family family) {
        HexFormat hex = HexFormat.of();
        return hex.parseHex("0d0a0d0a000d0a515549540a21" + (family == Family.V4 ? "11000c" : "210024")
                + hex.formatHex(CLIENT.address(family).bytes())
                + hex.formatHex(VIP.address(family).bytes()) + "9c400050");
    }
}
