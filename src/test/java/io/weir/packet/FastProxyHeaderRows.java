// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.FastPathRows.assertFast;
import static io.weir.packet.PacketScript.CLIENT_ISN;
import static io.weir.packet.ProxyProtocolRows.DATA;
import static io.weir.packet.ProxyProtocolRows.EMPTY;
import static io.weir.packet.ProxyProtocolRows.FIRST_SEQ;
import static io.weir.packet.ProxyProtocolRows.TIMESTAMP_OPTION;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.PSH;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Layout;
import io.weir.linux.bpf.TestRun;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.packet.Counters.Count;
import io.weir.packet.ProxyProtocolRows.ProxiedConnection;
import io.weir.stats.Reason;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Test cases for the PROXY protocol handshake in the XDP fast path, and for the packets that it leaves to TC. */
final class FastProxyHeaderRows {

    private static final int MAX_OPTION_BYTES = 40;
    private static final int PADDING_BYTES = 6;

    private FastProxyHeaderRows() {}

    static List<Row> all() {
        Stream<Row> generalCases = Stream.concat(ProxyProtocolRows.all().stream(), ProxyGuardRows.all().stream())
                .filter(row -> row.hooks().contains(Hook.XDP));
        return Stream.of(generalCases, forwarded(), leftToTc(), refused())
                .flatMap(rows -> rows)
                .map(Row::withCachedNextHop)
                .toList();
    }

    private static Stream<Row> forwarded() {
        return Stream.of(
                Row.of("a handshake with a PROXY header takes the fast path in NAT", script -> {
                    script.configure(setup -> setup.withTotals().withEvents());
                    assertFast(script, ProxiedConnection.v2(script)::connect);
                }),
                Row.of("a handshake with a PROXY header takes the fast path in full NAT", script -> {
                    script.setModes(ProxyProtocolRows.FULL_NAT_V2);
                    assertFast(script, () -> ProxyProtocolRows.connectWithFullNat(script));
                }),
                Row.of("the fast path adds the PROXY header to data, behind TCP options of any length", script -> {
                    ProxiedConnection proxied = awaitingAck(script);
                    for (int optionBytes = 0; optionBytes <= MAX_OPTION_BYTES; optionBytes += Integer.BYTES) {
                        byte[] options = experimentalOption(optionBytes);
                        byte[] data = Arrays.copyOf(DATA, 1 + optionBytes / Integer.BYTES);
                        assertFast(
                                script,
                                () -> script.fromClient(proxied.request(PSH | ACK, FIRST_SEQ, options, data))
                                        .sent(script.forwarded(proxied.headerSegmentWith(options, data))));
                    }
                    assertFast(script, proxied::acknowledgeHeader);
                }),
                Row.of("the Ethernet padding of a short ACK does not become data behind the PROXY header", script -> {
                    ProxiedConnection proxied = awaitingAck(script);
                    Packet ack = proxied.request(ACK, FIRST_SEQ, EMPTY, EMPTY);

                    TestRun.Result result = runXdp(script, padded(ack));

                    assertThat(Hook.XDP.verdict(result.action())).isEqualTo(Hook.Verdict.SENT);
                    assertThat(result.packet())
                            .isEqualTo(padded(script.forwarded(proxied.headerSegmentWith(EMPTY, EMPTY))));
                }),
                Row.of("damaged bytes keep their wrong checksum when the fast path adds the PROXY header", script -> {
                    ProxiedConnection proxied = awaitingAck(script).expectHeader(ACK, EMPTY);
                    Packet data = proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, DATA);

                    TestRun.Result result = runXdp(script, damaged(data));

                    assertThat(Hook.XDP.verdict(result.action())).isEqualTo(Hook.Verdict.SENT);
                    assertThat(result.packet())
                            .isEqualTo(damaged(script.forwarded(proxied.headerSegmentWith(TIMESTAMP_OPTION, DATA))));
                }),
                Row.of("XDP shifts the SYN of a PROXY protocol connection that reuses a port in TIME-WAIT", script -> {
                    script.setModes(FullNatRows.FULL_NAT);
                    SnatConnection first = SnatConnection.defaults(script).connect();
                    SourcePortRows.closeFromTarget(first, 0x1000_0000);
                    script.path().clearFlows();
                    script.setModes(ProxyProtocolRows.FULL_NAT_V2);
                    SnatConnection next = first.withClient(OTHER_CLIENT);
                    int sequence = 0x5000_0000;
                    int shifted = sequence - ProxyProtocolRows.v2Header(script.family()).length;

                    TestRun.Result result = runXdp(
                            script,
                            SourcePortRows.syn(next, sequence, SourcePortRows.OPTIONS)
                                    .frame());

                    assertThat(Hook.XDP.verdict(result.action())).isEqualTo(Hook.Verdict.SENT);
                    assertThat(result.packet())
                            .isEqualTo(
                                    next.forwarded(SourcePortRows.syn(next, shifted, SourcePortRows.WITHOUT_TIMESTAMP))
                                            .frame());
                }));
    }

    private static Stream<Row> leftToTc() {
        return Stream.of(
                Row.of("the handshake for a PROXY header of version 1 goes straight to TC", script -> {
                    ProxiedConnection proxied = ProxiedConnection.v1(script);
                    assertGoesStraightToTc(script, Side.CLIENTS, proxied.request(SYN, CLIENT_ISN, EMPTY, EMPTY));
                    proxied.sendSyn();
                    assertGoesStraightToTc(
                            script, Side.SERVERS, proxied.reply(SYN | ACK, FIRST_SEQ - proxied.header().length));
                    proxied.sendSynAck();
                    assertGoesStraightToTc(script, Side.CLIENTS, emptyAck(proxied));
                    proxied.expectHeader(ACK, EMPTY);
                    assertGoesStraightToTc(script, Side.SERVERS, proxied.reply(ACK, FIRST_SEQ));
                    proxied.acknowledgeHeader();
                }),
                fastOpen("its standard option", new byte[] {34, 2, 1, 1}),
                fastOpen("its experimental option", new byte[] {(byte) 254, 4, (byte) 0xf9, (byte) 0x89}),
                Row.of("packets that cannot carry the PROXY header go straight to TC until its ACK", script -> {
                    ProxiedConnection proxied = awaitingAck(script);
                    List<Packet> unsuitable = List.of(
                            proxied.request(ACK, FIRST_SEQ + 1, TIMESTAMP_OPTION, DATA),
                            proxied.request(ACK, FIRST_SEQ - 1, TIMESTAMP_OPTION, DATA),
                            proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, new byte[1280]));
                    unsuitable.forEach(packet -> assertGoesStraightToTc(script, Side.CLIENTS, packet));
                    assertFast(script, () -> proxied.expectHeader(ACK, EMPTY));
                    unsuitable.forEach(packet -> assertGoesStraightToTc(script, Side.CLIENTS, packet));
                    assertGoesStraightToTc(script, Side.CLIENTS, emptyAck(proxied));
                    assertFast(script, proxied::acknowledgeHeader);
                }),
                Row.of("a segment whose TCP header exceeds its IP packet gets no PROXY header in XDP", script -> {
                    byte[] frame = emptyAck(awaitingAck(script)).frame();
                    int dataOffset = frame.length - TIMESTAMP_OPTION.length - 8;
                    frame[dataOffset] = (byte) 0xf0;

                    TestRun.Result result = runXdp(script, Arrays.copyOf(frame, frame.length + MAX_OPTION_BYTES));

                    assertThat(Hook.XDP.verdict(result.action())).isEqualTo(Hook.Verdict.PASSED);
                }));
    }

    private static Row fastOpen(String name, byte[] option) {
        return Row.of("a first SYN that asks for Fast Open with " + name + " loses the option", script -> {
            ProxiedConnection proxied = ProxiedConnection.v2(script);
            Packet shifted = proxied.request(SYN, CLIENT_ISN - proxied.header().length, new byte[] {1, 1, 1, 1}, EMPTY);
            script.fromClient(proxied.request(SYN, CLIENT_ISN, option, EMPTY))
                    .counting(Count.SYNS)
                    .sent(script.forwarded(shifted));
        });
    }

    private static Stream<Row> refused() {
        return Stream.of(
                Row.of("an empty ACK with a wrong acknowledgment number does not become the PROXY header", script -> {
                            ProxiedConnection proxied = awaitingAck(script);
                            Transport.Tcp ack =
                                    (Transport.Tcp) emptyAck(proxied).transport();
                            Packet guessed = emptyAck(proxied)
                                    .with(new Transport.Tcp(
                                            CLIENT.port(),
                                            VIP.port(),
                                            ACK,
                                            FIRST_SEQ,
                                            ack.acknowledgment() + 1,
                                            EMPTY,
                                            EMPTY));
                            script.fromClient(guessed).dropped(Reason.HEADER_PENDING);
                        })
                        .counting(Reason.HEADER_PENDING),
                Row.of("a target's ACK confirms nothing before the PROXY header was sent", script -> {
                    ProxiedConnection proxied = awaitingAck(script);
                    script.expectSent(
                            script.fromTarget(proxied.reply(ACK, FIRST_SEQ - proxied.header().length)),
                            script.returned(proxied.reply(ACK, FIRST_SEQ)));
                    script.expectSent(
                            script.fromTarget(proxied.reply(ACK, FIRST_SEQ)),
                            script.returned(proxied.reply(ACK, FIRST_SEQ + proxied.header().length)));
                }),
                Row.of("an ACK of the PROXY header from the clients' interface confirms nothing", script -> {
                            ProxiedConnection proxied = awaitingAck(script).expectHeader(ACK, EMPTY);
                            script.inject(Side.CLIENTS, proxied.reply(ACK, FIRST_SEQ))
                                    .withReason(Reason.REPLY_UNPROVEN)
                                    .dropped(Reason.HEADER_PENDING);
                            proxied.acknowledgeHeader();
                        })
                        .counting(Reason.REPLY_UNPROVEN, Reason.HEADER_PENDING),
                Row.of("no PROXY header is sent to a target that has reached its connection limit", script -> {
                            PoolRows.setPool(script, Pooling.NONE.withLimits(Map.of(TARGET, 1)), TARGET);
                            assertHeaderIsRefusedAfterAnotherConnection(script, Reason.TARGET_FULL);
                        })
                        .counting(Reason.TARGET_FULL),
                Row.of("no PROXY header is sent beyond the target's rate of handshakes", script -> {
                            script.configure(setup ->
                                    setup.withLimits(RateLimits.ofTargets(new Rate(1, 1, Rate.Count.HANDSHAKES))));
                            assertHeaderIsRefusedAfterAnotherConnection(script, Reason.TARGET_LIMITED);
                        })
                        .counting(Reason.TARGET_LIMITED),
                Row.of("the ACK of a PROXY header establishes no flow in a full table", script -> {
                            script.configure(setup -> setup.withMaxFlows(1));
                            script.handshake(OTHER_CLIENT, VIP, TARGET);
                            ProxiedConnection proxied = awaitingAck(script).expectHeader(ACK, EMPTY);
                            script.fromTarget(proxied.reply(ACK, FIRST_SEQ))
                                    .counting(Count.HANDSHAKES)
                                    .withReason(Reason.TABLE_FULL)
                                    .sent(script.returned(proxied.reply(ACK, FIRST_SEQ)));
                        })
                        .counting(Reason.TABLE_FULL));
    }

    /** Completes another connection while a PROXY protocol connection is half open, and thereby reaches a limit. */
    private static void assertHeaderIsRefusedAfterAnotherConnection(PacketScript script, Reason reason) {
        Packet syn = script.syn(OTHER_CLIENT, VIP);
        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
        ProxiedConnection proxied = awaitingAck(script);
        Packet synAck = script.synAck(TARGET, OTHER_CLIENT);
        script.fromTarget(synAck).sent(script.returned(synAck, VIP, OTHER_CLIENT));
        Packet ack = script.tcp(OTHER_CLIENT, VIP, ACK);
        script.fromClient(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(script.forwarded(ack));

        script.fromClient(emptyAck(proxied)).dropped(reason);
    }

    private static ProxiedConnection awaitingAck(PacketScript script) {
        return ProxiedConnection.v2(script).sendSyn().sendSynAck();
    }

    private static Packet emptyAck(ProxiedConnection proxied) {
        return proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, EMPTY);
    }

    /** Returns a TCP option of this length whose bytes all differ, so that a test notices a misplaced byte. */
    private static byte[] experimentalOption(int length) {
        byte[] option = new byte[length];
        for (int i = 0; i < length; i++) {
            option[i] = (byte) (i == 0 ? 253 : i == 1 ? length : 100 + i);
        }
        return option;
    }

    private static byte[] padded(Packet packet) {
        byte[] frame = Arrays.copyOf(packet.frame(), packet.frame().length + PADDING_BYTES);
        Arrays.fill(frame, frame.length - PADDING_BYTES, frame.length, (byte) 0x55);
        return frame;
    }

    private static byte[] damaged(Packet packet) {
        byte[] frame = packet.frame();
        frame[frame.length - 1]++;
        return frame;
    }

    private static TestRun.Result runXdp(PacketScript script, byte[] request) {
        NextHopCache.revalidate(script.path());
        return script.path().runProgram(Hook.XDP, Side.CLIENTS, request, 0);
    }

    private static void assertGoesStraightToTc(PacketScript script, Side side, Packet packet) {
        NextHopCache.revalidate(script.path());
        Runnable passes =
                () -> assertThat(FastPathRows.xdpVerdict(script, side, packet)).isEqualTo(Hook.Verdict.PASSED);
        // The slow path sets this field first, whereas it may defer a packet before it writes the rewrite.
        assertThat(FastPathRows.writesScratchField(script, Layout.of("scratch").field("may_be_reply"), passes))
                .isFalse();
    }
}
