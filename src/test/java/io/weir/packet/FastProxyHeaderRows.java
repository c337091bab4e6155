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
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Test cases for the PROXY protocol handshake in the XDP fast path, and for the packets that it leaves to TC. */
final class FastProxyHeaderRows {

    private static final int MIN_ETHERNET_FRAME = 60;

    private FastProxyHeaderRows() {}

    static List<Row> all() {
        Stream<Row> generalCases = Stream.concat(ProxyProtocolRows.all().stream(), ProxyGuardRows.all().stream())
                .filter(row -> row.hooks().contains(Hook.XDP));
        return Stream.of(generalCases, forwarded(), leftToTc(), refused())
                .flatMap(rows -> rows)
                .map(FastProxyHeaderRows::withCachedNextHop)
                .toList();
    }

    private static Row withCachedNextHop(Row row) {
        Consumer<PacketScript> test = script -> {
            script.keepNextHopCached();
            row.script().accept(script);
        };
        return new Row(
                "with a cached next hop, " + row.description(),
                row.families(),
                EnumSet.of(Hook.XDP),
                row.reasons(),
                row.capacity(),
                test);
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
                Row.of("the PROXY header replaces the Ethernet padding of a short ACK", script -> {
                    ProxiedConnection proxied = awaitingAck(script);
                    byte[] ack = proxied.request(ACK, FIRST_SEQ, EMPTY, EMPTY).frame();
                    byte[] padded = Arrays.copyOf(ack, Math.max(ack.length, MIN_ETHERNET_FRAME));
                    Arrays.fill(padded, ack.length, padded.length, (byte) 0x55);
                    Packet header = proxied.request(
                                    PSH | ACK, FIRST_SEQ - proxied.header().length, EMPTY, proxied.header())
                            .withIdentification(0);
                    assertFast(
                            script,
                            () -> script.injectAt(Hook.XDP, Side.CLIENTS, padded)
                                    .sent(script.forwarded(header)));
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

                    TestRun.Result result = runXdp(script, SourcePortRows.syn(next, sequence, SourcePortRows.OPTIONS));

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
                Row.of("data and repeated ACKs go straight to TC until the PROXY header is acknowledged", script -> {
                    ProxiedConnection proxied = awaitingAck(script);
                    Packet data = proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, DATA);
                    assertGoesStraightToTc(script, Side.CLIENTS, data);
                    assertFast(script, () -> proxied.expectHeader(ACK, EMPTY));
                    assertGoesStraightToTc(script, Side.CLIENTS, data);
                    assertGoesStraightToTc(script, Side.CLIENTS, emptyAck(proxied));
                    assertFast(script, proxied::acknowledgeHeader);
                }));
    }

    private static Stream<Row> refused() {
        return Stream.of(
                Row.of("an empty ACK with a wrong number does not become the PROXY header", script -> {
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

    private static TestRun.Result runXdp(PacketScript script, Packet request) {
        NextHopCache.revalidate(script.path());
        return script.path().runProgram(Hook.XDP, Side.CLIENTS, request.frame(), 0);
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
