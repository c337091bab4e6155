// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.CrossFamilyRows.row;
import static io.weir.packet.ProxyProtocolRows.DATA;
import static io.weir.packet.ProxyProtocolRows.FIRST;
import static io.weir.packet.ProxyProtocolRows.NOTHING;
import static io.weir.packet.ProxyProtocolRows.TIMESTAMP;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Story.CLIENT_ISN;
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
import io.weir.packet.ProxyProtocolRows.Headed;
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
        return Stream.of(headers(), names(), pools(), peers(), operations())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> headers() {
        return List.of(
                row("a PROXY header of version 1 names the client in its own family", story -> {
                    String line = story.v4()
                            ? "PROXY TCP4 192.0.2.10 203.0.113.1 40000 80\r\n"
                            : "PROXY TCP6 2001:db8:c::10 2001:db8:a::1 40000 80\r\n";
                    opens(new Headed(story, line.getBytes(US_ASCII)), Flag.PROXY_V1, NOTHING, NOTHING);
                }),
                row(
                        "a PROXY header of version 2 names the client in its own family",
                        story -> opens(v2(story), Flag.PROXY_V2, DATA, DATA)),
                row("data travels with the PROXY header if the segment has 1,280 bytes in IPv6", story -> {
                    byte[] data = new byte[room(v2(story))];
                    opens(v2(story), Flag.PROXY_V2, data, data);
                }),
                row(
                        "no data travels with the PROXY header if the segment would exceed 1,280 bytes in IPv6",
                        story -> opens(v2(story), Flag.PROXY_V2, new byte[room(v2(story)) + 1], NOTHING)),
                row("an ICMP error about a SYN before a PROXY header quotes the client's own SYN", story -> {
                    Headed headed = v2(story);
                    Crossing connection = begins(headed, Flag.PROXY_V2);
                    Packet shifted = connection
                            .client()
                            .translated(headed.request(SYN, CLIENT_ISN - headed.header().length, NOTHING, NOTHING));
                    CrossFamilyIcmpRows.passes(
                            connection.server(),
                            CrossFamilyIcmpRows.tooBig(connection.server(), shifted, 20),
                            headed.request(SYN, CLIENT_ISN, NOTHING, NOTHING),
                            20);
                }));
    }

    private static Headed v2(Story story) {
        return new Headed(story, ProxyProtocolRows.v2Header(story.family()));
    }

    /** The number of data bytes that fit after the PROXY header in an IPv6 packet of 1,280 bytes, the minimum MTU. */
    private static int room(Headed headed) {
        return 1280 - 40 - headed.segment().transportBytes().length;
    }

    private static Crossing begins(Headed headed, Flag version) {
        headed.story().path().forgetSums(true);
        Crossing connection =
                Crossing.start(headed.story(), Modes.of(Flag.FULL_NAT, Flag.CROSS_FAMILY, version), TARGET);
        connection.asks(
                connection
                        .client()
                        .sends(headed.request(SYN, CLIENT_ISN, NOTHING, NOTHING))
                        .counting(Count.SYNS),
                headed.request(SYN, CLIENT_ISN - headed.header().length, NOTHING, NOTHING));
        return connection;
    }

    /**
     * Opens a connection, and checks that the target receives the PROXY header first.
     *
     * @param data the payload of the client's first segment
     * @param combined the client data expected in the same segment as the header; empty if the data does not fit
     */
    private static void opens(Headed headed, Flag version, byte[] data, byte[] combined) {
        Crossing connection = begins(headed, version);
        int length = headed.header().length;
        connection.answers(
                connection
                        .server()
                        .sends(connection.reply(
                                headed.reply(SYN | ACK, FIRST - length).transport())),
                connection.reply(headed.reply(SYN | ACK, FIRST).transport()));
        byte[] both = ByteBuffer.allocate(length + combined.length)
                .put(headed.header())
                .put(combined)
                .array();
        connection.asks(
                connection.client().sends(headed.request(ACK, FIRST, TIMESTAMP, data)),
                headed.request(PSH | ACK, FIRST - length, TIMESTAMP, both));
        Packet ack = connection.reply(headed.reply(ACK, FIRST).transport());
        connection.answers(
                connection.server().sends(ack).counting(Count.HANDSHAKES).confirming(TARGET), ack);
        connection.exchanges();
    }

    private static List<Row> names() {
        return List.of(
                Tenants.row("across families, an SNI route splices the connection", (story, caller) -> {
                    Crossing connection = calls(story, caller);
                    Step synAck = connection
                            .server()
                            .sends(connection.reply(caller.synAck().transport()));
                    caller.confirmed(synAck).feeding(caller.replay(1400)).dropped(Reason.HELLO_TAKEN);
                    for (Packet request : List.of(caller.replay(1400).getFirst(), caller.request(), caller.request())) {
                        connection.asks(connection.client().sends(request), caller.forTarget(request));
                        connection.answers(
                                connection
                                        .server()
                                        .sends(connection.reply(
                                                caller.response().transport())),
                                connection.reply(
                                        caller.forClient(caller.response()).transport()));
                    }
                    Packet request = caller.request();
                    Packet error = CrossFamilyIcmpRows.tooBig(
                            connection.client(),
                            connection
                                    .server()
                                    .translated(connection.reply(
                                            caller.forClient(caller.response()).transport())),
                            8);
                    CrossFamilyIcmpRows.passes(
                            connection.client(),
                            error,
                            connection.reply(caller.response().transport()),
                            8);
                    CrossFamilyIcmpRows.passes(
                            connection.server(),
                            CrossFamilyIcmpRows.tooBig(
                                    connection.server(), connection.client().translated(caller.forTarget(request)), 8),
                            request,
                            8);
                }),
                Tenants.row(
                        "across families, a long ClientHello is replayed in segments that fit the target's link",
                        (story, caller) -> {
                            caller.saying(ClientHello.ofLength(1450), TARGET);
                            Crossing connection = calls(story, caller);
                            List<Packet> replay = caller.replay(story.v4() ? 1440 : 1460);
                            caller.confirmed(connection
                                            .server()
                                            .sends(connection.reply(
                                                    caller.synAck().transport())))
                                    .feeding(replay)
                                    .dropped(Reason.HELLO_TAKEN);
                            replay.forEach(segment ->
                                    connection.asks(connection.client().sends(segment), caller.forTarget(segment)));
                        }));
    }

    /** Sends the ClientHello, and expects a SYN to the target that the SNI route selects. */
    private static Crossing calls(Story story, Caller caller) {
        story.forwardBy(Crossing.MODES);
        story.node(setup -> Crossing.sending(setup, story.family(), Tenants.EXACT_GROUP));
        Crossing connection = new Crossing(story, CLIENT.port(), TARGET, Modes.HOST, Modes.FIRST_PORT);
        caller.opens();
        connection.asks(
                connection
                        .client()
                        .sends(caller.hello())
                        .reading(Hellos.Outcome.ROUTED)
                        .counting(Count.SYNS),
                caller.call());
        return connection;
    }

    private static List<Row> pools() {
        return List.of(
                row("a target's RST becomes the client's SYN, which goes to another target", story -> {
                            Crossing first = beginsWithRetries(story);
                            isRetried(
                                    first, first.reply(new Tcp(0, 0, RST | ACK, 0, CLIENT_ISN + 1, NOTHING, NOTHING)));
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                row("a router's error about the SYN causes a retry", story -> {
                            Crossing first = beginsWithRetries(story);
                            Family family = first.targetFamily();
                            byte[] quote = first.client()
                                    .translated(RetryRows.syn(story))
                                    .network();
                            isRetried(
                                    first,
                                    Packet.between(
                                            family,
                                            SERVER_ROUTER,
                                            Modes.HOST,
                                            new Transport.Icmp(family, family == Family.V4 ? 3 : 1, 0, 0, quote)));
                        })
                        .counting(Reason.SYN_REFUSED, Reason.RETRIED),
                row("a stored client keeps its server", story -> {
                    story.pool(Pooling.of(Flag.ROUND_ROBIN.bit()).storing(32, 128));
                    Crossing first = Crossing.start(story).connects();
                    assertThat(PoolRows.stored(story)).isOne();
                    Pooling.forgetAllButClients(story.path().objects());
                    Crossing.start(
                            story, Crossing.MODES.withPorts(2).withShare(1, 2), OTHER_TARGET, OTHER_TARGET, TARGET);
                    first.fromPort(1).as(Modes.HOST, Modes.FIRST_PORT + 1).connects();
                    Crossing.sendTo(story, OTHER_TARGET);
                    first.fromPort(2)
                            .to(OTHER_TARGET)
                            .as(Modes.HOST, Modes.FIRST_PORT + 1)
                            .connects();
                }));
    }

    private static Crossing beginsWithRetries(Story story) {
        story.path().forgetSums(true);
        story.pool(Pooling.NONE.withRetries(1));
        Crossing connection = Crossing.start(story);
        connection.asks(connection.client().sends(RetryRows.syn(story)).counting(Count.SYNS), RetryRows.syn(story));
        Crossing.sendTo(story, TARGET, OTHER_TARGET);
        return connection;
    }

    private static void isRetried(Crossing first, Packet refusal) {
        Packet syn = RetryRows.syn(first.story());
        first.server().sends(refusal).counting(Count.HANDSHAKE_RESETS).answered(Reason.SYN_REFUSED, syn.frame());
        Crossing second = first.to(OTHER_TARGET);
        second.asks(second.client().sends(syn).noting(Reason.RETRIED).counting(OTHER_TARGET, Count.SYNS), syn);
        second.completes().exchanges();
    }

    private static List<Row> peers() {
        return List.of(
                row("a replicated connection is taken over, whichever end sends first", story -> {
                            Crossing first = Crossing.start(story).as(VIP, Modes.FIRST_PORT);
                            Crossing second = first.fromPort(1).as(SERVER_ROUTER, Modes.FIRST_PORT + 1);
                            replicate(story, first.asPeerHasIt(TCP), second.asPeerHasIt(TCP));
                            first.asks(first.client().sends(first.request(ACK)).promoting(TARGET), first.request(ACK));
                            second.answers(
                                    second.server().sends(second.reply(ACK)).promoting(TARGET), second.reply(ACK));
                            first.exchanges();
                            second.exchanges();
                        })
                        .counting(Reason.PROMOTED),
                row("a replicated UDP flow is taken over", story -> {
                            Crossing flow = Crossing.start(story).as(VIP, Modes.FIRST_PORT);
                            replicate(story, flow.asPeerHasIt(UDP));
                            Packet request = flow.request(flow.datagram(100));
                            flow.asks(flow.client().sends(request).promoting(TARGET), request);
                            flow.answers(flow.reply(flow.datagram(100)));
                        })
                        .counting(Reason.PROMOTED),
                row("a dead peer's connection is claimed, and is reported to other peers unchanged", story -> {
                    Crossing connection = Crossing.start(story).as(VIP, Modes.FIRST_PORT);
                    FlowRecord flow = connection.asPeerHasIt(TCP);
                    replicate(story, flow);
                    assertThat(story.path()
                                    .shadows()
                                    .claim(
                                            PeerFlows.PEER,
                                            claimed -> claimed.target().equals(flow.target())
                                                    && claimed.source().equals(flow.source())))
                            .isOne();
                    connection.exchanges();
                }),
                row("a replica is removed when its peer reports the close", story -> {
                            Crossing connection = Crossing.start(story).as(VIP, Modes.FIRST_PORT);
                            replicate(story, connection.asPeerHasIt(TCP));
                            story.path().shadows().remove(PeerFlows.PEER, List.of(connection.asPeerHasIt(TCP)));
                            assertThat(story.path().shadows().size()).isZero();
                            story.path().forgetSums(true);
                            Packet data = connection.request(ACK);
                            story.client(data).answered(Reason.CONNECTION_UNKNOWN, Translated.reset(data));
                        })
                        .counting(Reason.CONNECTION_UNKNOWN));
    }

    private static void replicate(Story story, FlowRecord... flows) {
        assertThat(story.path().shadows().put(PeerFlows.PEER, List.of(flows)).stored())
                .isEqualTo(flows.length);
    }

    private static List<Row> operations() {
        return List.of(row("explain names the target, the source and the next hop in the target's family", story -> {
                    Crossing connection = Crossing.start(story);
                    explains(connection, Prediction.Choice.HASH, 0);
                    explains(connection.connects(), Prediction.Choice.RECORD, Modes.FIRST_PORT);
                })
                .at(Hook.XDP));
    }

    private static void explains(Crossing connection, Prediction.Choice choice, int sourcePort) {
        Family family = connection.targetFamily();
        assertThat(connection.story().explain(Protocol.TCP))
                .returns(Optional.of(new Flow.Peer(TARGET.address(family), TARGET.port())), Prediction::target)
                .returns(Optional.of(new Flow.Peer(Modes.HOST.address(family), sourcePort)), Prediction::source)
                .returns(
                        Optional.of(new Prediction.Hop(TARGET.address(family), Side.SERVERS.device())), Prediction::hop)
                .returns(Optional.empty(), Prediction::reason)
                .returns(choice, Prediction::choice);
    }
}
