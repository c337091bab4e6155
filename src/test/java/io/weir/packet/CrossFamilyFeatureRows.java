// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.CrossFamilyRows.row;
import static io.weir.packet.PacketScript.CLIENT_ISN;
import static io.weir.packet.ProxyProtocolRows.DATA;
import static io.weir.packet.ProxyProtocolRows.EMPTY;
import static io.weir.packet.ProxyProtocolRows.FIRST_SEQ;
import static io.weir.packet.ProxyProtocolRows.TIMESTAMP_OPTION;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.PSH;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.flow.FlowRecord;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.packet.Counters.Count;
import io.weir.packet.ProxyProtocolRows.ProxiedConnection;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import io.weir.stats.diagnosis.Prediction;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Test cases that combine the translation between IPv4 and IPv6 with the other features of a proxy. */
final class CrossFamilyFeatureRows {

    private CrossFamilyFeatureRows() {}

    static List<Row> all() {
        return Stream.of(proxyProtocol(), sniRouting(), pools(), replication(), operations())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> proxyProtocol() {
        return List.of(
                row("a PROXY header of version 1 names the client in its own family", script -> {
                    String line = script.isV4()
                            ? "PROXY TCP4 192.0.2.10 203.0.113.1 40000 80\r\n"
                            : "PROXY TCP6 2001:db8:c::10 2001:db8:a::1 40000 80\r\n";
                    connectWithHeader(
                            new ProxiedConnection(script, line.getBytes(US_ASCII)), Flag.PROXY_V1, EMPTY, EMPTY);
                }),
                row(
                        "a PROXY header of version 2 names the client in its own family",
                        script -> connectWithHeader(v2(script), Flag.PROXY_V2, DATA, DATA)),
                row("data travels with the PROXY header if the segment has 1,280 bytes in IPv6", script -> {
                    byte[] data = new byte[maxDataBytes(v2(script))];
                    connectWithHeader(v2(script), Flag.PROXY_V2, data, data);
                }),
                row(
                        "no data travels with the PROXY header if the segment would exceed 1,280 bytes in IPv6",
                        script -> connectWithHeader(
                                v2(script), Flag.PROXY_V2, new byte[maxDataBytes(v2(script)) + 1], EMPTY)),
                row("an ICMP error about a SYN before a PROXY header quotes the client's own SYN", script -> {
                    ProxiedConnection proxied = v2(script);
                    CrossFamilyConnection connection = sendSyn(proxied, Flag.PROXY_V2);
                    Packet shifted = connection
                            .client()
                            .translated(proxied.request(SYN, CLIENT_ISN - proxied.header().length, EMPTY, EMPTY));
                    CrossFamilyIcmpRows.assertTranslated(
                            connection.server(),
                            CrossFamilyIcmpRows.tooBig(connection.server(), shifted, 20),
                            proxied.request(SYN, CLIENT_ISN, EMPTY, EMPTY),
                            20);
                }));
    }

    private static ProxiedConnection v2(PacketScript script) {
        return new ProxiedConnection(script, ProxyProtocolRows.v2Header(script.family()));
    }

    /** The number of data bytes that fit after the PROXY header in an IPv6 packet of 1,280 bytes, the minimum MTU. */
    private static int maxDataBytes(ProxiedConnection proxied) {
        return 1280 - 40 - proxied.headerSegment().transportBytes().length;
    }

    private static CrossFamilyConnection sendSyn(ProxiedConnection proxied, Flag version) {
        proxied.script().path().disableChecksumOffload(true);
        CrossFamilyConnection connection = CrossFamilyConnection.start(
                proxied.script(), Modes.of(Flag.FULL_NAT, Flag.CROSS_FAMILY, version), TARGET);
        connection.sendRequest(
                connection
                        .client()
                        .send(proxied.request(SYN, CLIENT_ISN, EMPTY, EMPTY))
                        .counting(Count.SYNS),
                proxied.request(SYN, CLIENT_ISN - proxied.header().length, EMPTY, EMPTY));
        return connection;
    }

    /**
     * Opens a connection, and checks that the target receives the PROXY header first.
     *
     * @param data the payload of the client's first segment
     * @param combined the client data expected in the same segment as the header; empty if the data does not fit
     */
    private static void connectWithHeader(ProxiedConnection proxied, Flag version, byte[] data, byte[] combined) {
        CrossFamilyConnection connection = sendSyn(proxied, version);
        int length = proxied.header().length;
        connection.sendReply(
                connection
                        .server()
                        .send(connection.reply(
                                proxied.reply(SYN | ACK, FIRST_SEQ - length).transport())),
                connection.reply(proxied.reply(SYN | ACK, FIRST_SEQ).transport()));
        byte[] payload = ByteBuffer.allocate(length + combined.length)
                .put(proxied.header())
                .put(combined)
                .array();
        connection.sendRequest(
                connection.client().send(proxied.request(ACK, FIRST_SEQ, TIMESTAMP_OPTION, data)),
                proxied.request(PSH | ACK, FIRST_SEQ - length, TIMESTAMP_OPTION, payload));
        Packet ack = connection.reply(proxied.reply(ACK, FIRST_SEQ).transport());
        connection.sendReply(
                connection.server().send(ack).counting(Count.HANDSHAKES).confirming(TARGET), ack);
        connection.exchangeData();
    }

    private static List<Row> sniRouting() {
        return List.of(
                SniFixture.row("across families, an SNI route splices the connection", (script, sni) -> {
                    CrossFamilyConnection connection = sendHello(script, sni);
                    Step synAck = connection
                            .server()
                            .send(connection.reply(sni.synAck().transport()));
                    sni.expectEstablished(synAck)
                            .injecting(sni.replayedSegments(1400))
                            .dropped(Reason.HELLO_TAKEN);
                    for (Packet request :
                            List.of(sni.replayedSegments(1400).getFirst(), sni.request(), sni.request())) {
                        connection.sendRequest(connection.client().send(request), sni.forTarget(request));
                        connection.sendReply(
                                connection
                                        .server()
                                        .send(connection.reply(sni.response().transport())),
                                connection.reply(sni.forClient(sni.response()).transport()));
                    }
                    Packet request = sni.request();
                    Packet error = CrossFamilyIcmpRows.tooBig(
                            connection.client(),
                            connection
                                    .server()
                                    .translated(connection.reply(
                                            sni.forClient(sni.response()).transport())),
                            8);
                    CrossFamilyIcmpRows.assertTranslated(
                            connection.client(),
                            error,
                            connection.reply(sni.response().transport()),
                            8);
                    CrossFamilyIcmpRows.assertTranslated(
                            connection.server(),
                            CrossFamilyIcmpRows.tooBig(
                                    connection.server(), connection.client().translated(sni.forTarget(request)), 8),
                            request,
                            8);
                }),
                SniFixture.row(
                        "across families, a long ClientHello is replayed in segments that fit the target's link",
                        (script, sni) -> {
                            sni.withStream(ClientHello.ofLength(1450), TARGET);
                            CrossFamilyConnection connection = sendHello(script, sni);
                            List<Packet> replay = sni.replayedSegments(script.isV4() ? 1440 : 1460);
                            sni.expectEstablished(connection
                                            .server()
                                            .send(connection.reply(sni.synAck().transport())))
                                    .injecting(replay)
                                    .dropped(Reason.HELLO_TAKEN);
                            replay.forEach(segment ->
                                    connection.sendRequest(connection.client().send(segment), sni.forTarget(segment)));
                        }),
                SniFixture.row(
                        "across families, the refusal of a target on this host resets the client of an SNI route",
                        (script, sni) -> {
                            CrossFamilyConnection connection =
                                    CrossFamilyConnection.start(script, CrossFamilyConnection.MODES, LOCAL_TARGET);
                            sni.withStream(ClientHello.of("other.test"), LOCAL_TARGET)
                                    .clientHandshake();
                            script.path()
                                    .process(
                                            Hook.INGRESS,
                                            Side.CLIENTS,
                                            sni.hello().frame(),
                                            0);
                            script.path().hellos().takeEffects();
                            script.path().invalidateCounters();
                            sni.targetIsn = -1;
                            sni.targetWindow = 0;
                            Packet refusal = sni.targetPacket(RST | ACK, 0, 0, 0);
                            Packet reply = connection.reply(refusal.transport());
                            // The reply passes both hooks of the loopback interface.
                            script.injectAt(Hook.EGRESS, Side.LOOPBACK, reply.frame())
                                    .passed(Reason.NOT_SERVICE);
                            connection.sendReply(
                                    script.inject(Side.LOOPBACK, reply)
                                            .withTargetsOf(connection.targetFamily())
                                            .counting(LOCAL_TARGET, Count.HANDSHAKE_RESETS),
                                    connection.reply(sni.forClient(refusal).transport()));
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        }));
    }

    /** Sends the ClientHello, and expects a SYN to the target that the SNI route selects. */
    private static CrossFamilyConnection sendHello(PacketScript script, SniConnection sni) {
        script.setModes(CrossFamilyConnection.MODES);
        script.configure(
                setup -> CrossFamilyConnection.withCrossFamilyGroup(setup, script.family(), SniFixture.EXACT_GROUP));
        CrossFamilyConnection connection =
                new CrossFamilyConnection(script, CLIENT.port(), TARGET, Modes.HOST, Modes.FIRST_PORT);
        sni.clientHandshake();
        connection.sendRequest(
                connection
                        .client()
                        .send(sni.hello())
                        .countingHello(SniTables.Outcome.ROUTED)
                        .counting(Count.SYNS),
                sni.synToTarget());
        return connection;
    }

    private static List<Row> pools() {
        return List.of(
                row("a target's RST becomes the client's SYN, which goes to another target", script -> {
                            CrossFamilyConnection first = sendSynWithRetries(script);
                            assertRetried(
                                    first, first.reply(new Tcp(0, 0, RST | ACK, 0, CLIENT_ISN + 1, EMPTY, EMPTY)));
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                row("a router's error about the SYN causes a retry", script -> {
                            CrossFamilyConnection first = sendSynWithRetries(script);
                            Family family = first.targetFamily();
                            byte[] quote = first.client()
                                    .translated(RetryRows.syn(script))
                                    .ipBytes();
                            assertRetried(
                                    first,
                                    Packet.between(
                                            family,
                                            SERVER_ROUTER,
                                            Modes.HOST,
                                            new Transport.Icmp(family, family == Family.V4 ? 3 : 1, 0, 0, quote)));
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                row("a stored client keeps its server", script -> {
                    script.setPooling(Pooling.of(Flag.ROUND_ROBIN.bit()).withPersistence(32, 128));
                    CrossFamilyConnection first =
                            CrossFamilyConnection.start(script).connect();
                    assertThat(PoolRows.persistenceCount(script)).isOne();
                    Pooling.clearExceptPersistence(script.path().objects());
                    CrossFamilyConnection.start(
                            script,
                            CrossFamilyConnection.MODES.withPorts(2).withShare(1, 2),
                            OTHER_TARGET,
                            OTHER_TARGET,
                            TARGET);
                    first.fromPort(1)
                            .withSource(Modes.HOST, Modes.FIRST_PORT + 1)
                            .connect();
                    CrossFamilyConnection.setTargets(script, OTHER_TARGET);
                    first.fromPort(2)
                            .withTarget(OTHER_TARGET)
                            .withSource(Modes.HOST, Modes.FIRST_PORT + 1)
                            .connect();
                }));
    }

    private static CrossFamilyConnection sendSynWithRetries(PacketScript script) {
        script.path().disableChecksumOffload(true);
        script.setPooling(Pooling.NONE.withRetries(1));
        CrossFamilyConnection connection = CrossFamilyConnection.start(script);
        connection.sendRequest(
                connection.client().send(RetryRows.syn(script)).counting(Count.SYNS), RetryRows.syn(script));
        CrossFamilyConnection.setTargets(script, TARGET, OTHER_TARGET);
        return connection;
    }

    private static void assertRetried(CrossFamilyConnection first, Packet refusal) {
        Packet syn = RetryRows.syn(first.script());
        first.server().send(refusal).counting(Count.HANDSHAKE_RESETS).replied(Reason.SYN_REFUSED, syn.frame());
        CrossFamilyConnection second = first.withTarget(OTHER_TARGET);
        second.sendRequest(
                second.client().send(syn).withReason(Reason.RETRIED).counting(OTHER_TARGET, Count.SYNS), syn);
        second.completeHandshake().exchangeData();
    }

    private static List<Row> replication() {
        return List.of(
                row("a replicated connection is taken over, whichever end sends first", script -> {
                            CrossFamilyConnection first =
                                    CrossFamilyConnection.start(script).withSource(VIP, Modes.FIRST_PORT);
                            CrossFamilyConnection second =
                                    first.fromPort(1).withSource(SERVER_ROUTER, Modes.FIRST_PORT + 1);
                            replicate(script, first.toReplica(TCP), second.toReplica(TCP));
                            first.sendRequest(
                                    first.client().send(first.request(ACK)).promoting(TARGET), first.request(ACK));
                            second.sendReply(
                                    second.server().send(second.reply(ACK)).promoting(TARGET), second.reply(ACK));
                            first.exchangeData();
                            second.exchangeData();
                        })
                        .counting(Reason.PROMOTED),
                row("a replicated UDP flow is taken over", script -> {
                            CrossFamilyConnection flow =
                                    CrossFamilyConnection.start(script).withSource(VIP, Modes.FIRST_PORT);
                            replicate(script, flow.toReplica(UDP));
                            Packet request = flow.request(flow.datagram(100));
                            flow.sendRequest(flow.client().send(request).promoting(TARGET), request);
                            flow.sendReply(flow.reply(flow.datagram(100)));
                        })
                        .counting(Reason.PROMOTED),
                row("a dead peer's connection is claimed, and is reported to other peers unchanged", script -> {
                    CrossFamilyConnection connection =
                            CrossFamilyConnection.start(script).withSource(VIP, Modes.FIRST_PORT);
                    FlowRecord flow = connection.toReplica(TCP);
                    replicate(script, flow);
                    assertThat(script.path()
                                    .replicas()
                                    .claim(
                                            PeerFlows.PEER,
                                            claimed -> claimed.target().equals(flow.target())
                                                    && claimed.source().equals(flow.source())))
                            .isOne();
                    connection.exchangeData();
                }),
                row("a replica is removed when its peer reports the close", script -> {
                            CrossFamilyConnection connection =
                                    CrossFamilyConnection.start(script).withSource(VIP, Modes.FIRST_PORT);
                            replicate(script, connection.toReplica(TCP));
                            script.path().replicas().remove(PeerFlows.PEER, List.of(connection.toReplica(TCP)));
                            assertThat(script.path().replicas().size()).isZero();
                            script.path().disableChecksumOffload(true);
                            Packet data = connection.request(ACK);
                            script.fromClient(data).replied(Reason.CONNECTION_UNKNOWN, SnatConnection.reset(data));
                        })
                        .counting(Reason.CONNECTION_UNKNOWN));
    }

    private static void replicate(PacketScript script, FlowRecord... flows) {
        assertThat(script.path().replicas().put(PeerFlows.PEER, List.of(flows)).stored())
                .isEqualTo(flows.length);
    }

    private static List<Row> operations() {
        return List.of(row("explain names the target, the source and the next hop in the target's family", script -> {
                    CrossFamilyConnection connection = CrossFamilyConnection.start(script);
                    assertExplained(connection, Prediction.Choice.HASH, 0);
                    assertExplained(connection.connect(), Prediction.Choice.RECORD, Modes.FIRST_PORT);
                })
                .at(Hook.XDP));
    }

    private static void assertExplained(CrossFamilyConnection connection, Prediction.Choice choice, int sourcePort) {
        Family family = connection.targetFamily();
        assertThat(connection.script().explain(Protocol.TCP))
                .returns(Optional.of(new Flow.Peer(TARGET.address(family), TARGET.port())), Prediction::target)
                .returns(Optional.of(new Flow.Peer(Modes.HOST.address(family), sourcePort)), Prediction::source)
                .returns(
                        Optional.of(new Prediction.Hop(TARGET.address(family), Side.SERVERS.device())), Prediction::hop)
                .returns(Optional.empty(), Prediction::reason)
                .returns(choice, Prediction::choice);
    }
}
