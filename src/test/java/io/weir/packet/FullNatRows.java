// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.LOW_MTU_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.UNREACHABLE_TARGET;
import static io.weir.packet.Role.UNROUTED_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Transport.Icmp;
import io.weir.stats.Reason;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/** Test cases for the packets of a single connection in full NAT and in hairpin NAT. */
final class FullNatRows {

    static final Modes FULL_NAT = Modes.of(Flag.FULL_NAT);

    private FullNatRows() {}

    static SnatConnection fullNat(PacketScript script) {
        script.setModes(FULL_NAT);
        return SnatConnection.defaults(script);
    }

    static List<Row> all() {
        return Stream.of(forwarding(), modes(), errors(), replication())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> forwarding() {
        return List.of(
                Row.of("in full NAT the target sees this host's address, and its replies reach the client", script -> {
                    SnatConnection connection =
                            fullNat(script).withClient(FAR_CLIENT).connect();
                    connection.exchangeData();
                    connection.exchangeData(); // uses the fast path, because the next hops are cached
                    connection.sendReply(connection.reply(FIN | ACK));
                    connection.sendRequest(connection.request(FIN | ACK));
                }),
                Row.of("full NAT translates the source of datagrams and their fragments", script -> {
                    SnatConnection flow = fullNat(script);
                    Packet datagram = script.udp(CLIENT, VIP, 100);
                    flow.sendRequest(datagram);
                    flow.sendReply(flow.reply(script.udp(TARGET, CLIENT)));
                    script.fromClient(datagram).confirming(TARGET).sent(flow.forwarded(datagram));
                    Packet reply = flow.reply(script.udp(TARGET, CLIENT, 100));
                    for (int i = 0; i < 2; i++) {
                        script.fromClient(datagram.fragments(64).get(i))
                                .sent(flow.forwarded(datagram).fragments(64).get(i));
                        script.fromTarget(reply.fragments(64).get(i))
                                .sent(flow.returned(reply).fragments(64).get(i));
                    }
                }),
                Row.of("a listed source address wins over the host's, also if it is the VIP", script -> {
                    script.setModes(FULL_NAT.withSources(SERVER_ROUTER));
                    SnatConnection fromListedSource = SnatConnection.defaults(script)
                            .withSource(SERVER_ROUTER, Modes.FIRST_PORT)
                            .connect();
                    script.setModes(FULL_NAT.withSources(VIP));
                    SnatConnection fromVip = fromListedSource
                            .withClient(OTHER_CLIENT)
                            .withSource(VIP, Modes.FIRST_PORT)
                            .connect();
                    fromListedSource.exchangeData();
                    fromVip.exchangeData();
                    fromVip.exchangeData();
                }),
                Row.of(
                        "a VIP in the target's network is the source, and another such VIP has ports of its own",
                        script -> {
                            script.configure(setup -> setup.with(
                                            Setup.vipListener(OTHER_TARGET, script.family(), Setup.PROXY, Setup.GROUP))
                                    .with(Setup.vipListener(THIRD_TARGET, script.family(), Setup.PROXY, Setup.GROUP)));
                            script.setModes(FULL_NAT);
                            List<SnatConnection> connections = Stream.of(OTHER_TARGET, THIRD_TARGET)
                                    .map(vip -> new SnatConnection(
                                                    script, CLIENT, CLIENT.port(), vip, TARGET, vip, Modes.FIRST_PORT)
                                            .connect())
                                    .toList();
                            connections.forEach(SnatConnection::exchangeData);
                        }),
                Row.of("full NAT works with IP forwarding disabled", script -> {
                    SnatConnection connection = fullNat(script).connect();
                    script.configure(setup -> setup); // reinstalling the setup clears the cached next hops
                    script.inject(Side.UNATTACHED, connection.request(ACK))
                            .sent(connection.forwarded(connection.request(ACK)));
                    script.inject(Side.UNATTACHED, connection.reply(ACK))
                            .sent(connection.returned(connection.reply(ACK)));
                }),
                Row.of(
                                "a target's packet for the client's own address, or for another port, is not translated",
                                script -> {
                                    SnatConnection connection = fullNat(script).connect();
                                    connection.exchangeData();
                                    script.fromTarget(script.tcp(TARGET, CLIENT, ACK))
                                            .passed(Reason.NOT_SERVICE);
                                    script.fromTarget(connection
                                                    .withSource(Modes.HOST, Modes.FIRST_PORT + 1)
                                                    .reply(ACK))
                                            .passed(Reason.NOT_SERVICE);
                                    script.fromTarget(connection
                                                    .withSource(SERVER_ROUTER, Modes.FIRST_PORT)
                                                    .reply(ACK))
                                            .passed(Reason.NOT_SERVICE);
                                    script.fromTarget(connection
                                                    .withTarget(OTHER_TARGET)
                                                    .reply(ACK))
                                            .passed(Reason.NOT_SERVICE);
                                })
                        .counting(Reason.NOT_SERVICE),
                Row.of("a target on this host sees the client's address", script -> {
                            script.setModes(FULL_NAT);
                            script.setTargets(LOCAL_TARGET);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .counting(LOCAL_TARGET, Count.SYNS)
                                    .rewritten(Reason.LOCAL_TARGET, syn.withDestination(LOCAL_TARGET));
                        })
                        .counting(Reason.LOCAL_TARGET));
    }

    private static List<Row> modes() {
        return List.of(
                Row.of(
                        "a change of the mode leaves connections as they are, and applies to the port's next one",
                        script -> {
                            script.handshake();
                            SnatConnection newer =
                                    fullNat(script).withClient(OTHER_CLIENT).connect();
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            script.setModes(FULL_NAT.withPorts(2).withShare(1, 2));
                            SnatConnection reconnected =
                                    SnatConnection.defaults(script).withSource(Modes.HOST, Modes.FIRST_PORT + 1);
                            reconnected.sendSyn();
                            reconnected.sendReply(reconnected.reply(script.synAck(TARGET, CLIENT)));
                            script.fromClient(reconnected.request(ACK))
                                    .ending(TARGET)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sent(reconnected.forwarded(reconnected.request(ACK)));
                            script.setModes(Modes.of());
                            newer.exchangeData();
                            reconnected.exchangeData();
                            script.handshake(FAR_CLIENT, VIP, TARGET);
                        }),
                Row.of("hairpin translates only the target itself and its neighbours", script -> {
                    script.setModes(Modes.of(Flag.HAIRPIN).withSources(VIP));
                    script.handshake();
                    SnatConnection neighbour = SnatConnection.defaults(script)
                            .withClient(SERVER_ROUTER)
                            .fromPort(40_000)
                            .withSource(VIP, Modes.FIRST_PORT);
                    neighbour.connect().exchangeData();
                    script.setModes(Modes.of(Flag.HAIRPIN));
                    SnatConnection selfConnection =
                            SnatConnection.defaults(script).withClient(TARGET).fromPort(40_000);
                    selfConnection.sendSyn();
                    Packet synAck = selfConnection.reply(script.synAck(TARGET, TARGET));
                    // sent() miscounts this reply as a request, because the client is also a target. Correct the
                    // counts.
                    int bytes = synAck.ipBytes().length;
                    script.fromTarget(synAck)
                            .counting(TARGET, Count.PACKETS_FORWARD, -1)
                            .counting(TARGET, Count.BYTES_FORWARD, -bytes)
                            .counting(TARGET, Count.PACKETS_REPLY, 1)
                            .counting(TARGET, Count.BYTES_REPLY, bytes)
                            .sent(selfConnection.returned(synAck));
                }));
    }

    private static List<Row> errors() {
        return List.of(
                Row.of("ICMP errors pass full NAT both ways, and leave with this host's addresses", script -> {
                    SnatConnection connection = fullNat(script).connect();
                    Packet request = connection.request(ACK);
                    Packet reply = connection.reply(ACK);
                    script.inject(
                                    Side.SERVERS,
                                    error(script, SERVER_ROUTER, Modes.HOST, connection.translated(request)))
                            .sent(error(script, VIP, CLIENT, request).routed(Side.CLIENTS, CLIENT));
                    script.fromClient(error(
                                    script, ROUTER, VIP, reply.withSource(VIP).withDestination(CLIENT)))
                            .sent(error(script, Modes.HOST, TARGET, reply).routed(Side.SERVERS, TARGET));
                }),
                Row.of("no path MTU below 1,280 is reported to a target, because all clients share it", script -> {
                            SnatConnection connection = fullNat(script).connect();
                            Packet quoted =
                                    connection.reply(ACK).withSource(VIP).withDestination(CLIENT);
                            for (int mtu : new int[] {0, 552, 1279}) {
                                script.fromClient(tooBig(script, ROUTER, VIP, quoted, mtu))
                                        .dropped(Reason.TOO_BIG);
                            }
                            Packet request = connection.request(ACK);
                            script.inject(
                                            Side.SERVERS,
                                            tooBig(
                                                    script,
                                                    SERVER_ROUTER,
                                                    Modes.HOST,
                                                    connection.translated(request),
                                                    552))
                                    .sent(tooBig(script, VIP, CLIENT, request, 552)
                                            .routed(Side.CLIENTS, CLIENT));
                        })
                        .counting(Reason.TOO_BIG),
                Row.of("with hairpin, the minimum MTU applies only to flows with a translated source", script -> {
                            script.setModes(Modes.of(Flag.HAIRPIN));
                            script.handshake();
                            Packet reply = script.tcp(TARGET, CLIENT, ACK);
                            script.fromClient(tooBig(script, ROUTER, VIP, reply.withSource(VIP), 552))
                                    .sent(tooBig(script, ROUTER, TARGET, reply, 552)
                                            .routed(Side.SERVERS, TARGET));
                            Packet syn = script.syn(SERVER_ROUTER, VIP);
                            script.fromClient(syn)
                                    .counting(Count.SYNS)
                                    .sent(SnatConnection.defaults(script).forwarded(syn));
                            script.fromClient(
                                            tooBig(script, SERVER_ROUTER, VIP, script.synAck(VIP, SERVER_ROUTER), 552))
                                    .dropped(Reason.TOO_BIG);
                        })
                        .counting(Reason.TOO_BIG),
                Row.of("the sender of an oversized packet gets an ICMP error from the data path", script -> {
                            fullNat(script);
                            script.setTargets(LOW_MTU_TARGET);
                            Packet large = script.udp(CLIENT, VIP, 1440);
                            script.injectResized(() -> sendCounted(script, large, LOW_MTU_TARGET))
                                    .replied(
                                            Reason.TOO_BIG,
                                            icmpErrorFrame(large, script.isV4() ? 3 : 2, script.isV4() ? 4 : 0, 1400));
                        })
                        .counting(Reason.TOO_BIG),
                Row.of("the sender of a packet whose TTL expires gets an ICMP error from the data path", script -> {
                            fullNat(script);
                            Packet expiring = script.udp(CLIENT, VIP).withTtl(1);
                            script.injectResized(() -> sendCounted(script, expiring, TARGET))
                                    .replied(
                                            Reason.TTL_EXPIRED, icmpErrorFrame(expiring, script.isV4() ? 11 : 3, 0, 0));
                        })
                        .counting(Reason.TTL_EXPIRED),
                Row.of("without a route that the data path can use, the packet is dropped", script -> {
                            fullNat(script);
                            script.setTargets(UNROUTED_TARGET);
                            script.fromClient(script.udp(CLIENT, VIP)).dropped(Reason.UNROUTABLE);
                            script.setTargets(UNREACHABLE_TARGET);
                            sendCounted(script, script.udp(CLIENT, VIP), UNREACHABLE_TARGET)
                                    .dropped(Reason.UNROUTABLE);
                        })
                        .counting(Reason.UNROUTABLE));
    }

    private static List<Row> replication() {
        return List.of(
                Row.of(
                                "a replicated connection keeps its source address and port, whichever end sends first",
                                script -> {
                                    SnatConnection first = fullNat(script);
                                    SnatConnection second =
                                            first.withClient(OTHER_CLIENT).withSource(VIP, Modes.FIRST_PORT);
                                    assertThat(script.path()
                                                    .replicas()
                                                    .put(PeerFlows.PEER, List.of(first.toReplica(), second.toReplica()))
                                                    .stored())
                                            .isEqualTo(2);
                                    script.fromClient(
                                                    first.withClient(FAR_CLIENT).syn())
                                            .dropped(Reason.NO_SOURCE_PORT);
                                    script.fromClient(first.request(ACK))
                                            .promoting(TARGET)
                                            .sent(first.forwarded(first.request(ACK)));
                                    script.fromTarget(second.reply(ACK))
                                            .promoting(TARGET)
                                            .sent(second.returned(second.reply(ACK)));
                                    first.exchangeData();
                                    second.exchangeData();
                                })
                        .counting(Reason.PROMOTED, Reason.NO_SOURCE_PORT),
                Row.of(
                                "a new replica takes the NAT port of an older replica, but not of an established local flow",
                                script -> {
                                    SnatConnection older = fullNat(script);
                                    SnatConnection newer = older.withClient(OTHER_CLIENT);
                                    script.path()
                                            .replicas()
                                            .put(PeerFlows.PEER, List.of(older.toReplica(), newer.toReplica()));
                                    assertThat(script.path().replicas().size()).isEqualTo(1);
                                    script.fromTarget(newer.reply(ACK))
                                            .promoting(TARGET)
                                            .sent(newer.returned(newer.reply(ACK)));
                                    assertThat(script.path()
                                                    .replicas()
                                                    .put(PeerFlows.PEER, List.of(older.toReplica()))
                                                    .refused())
                                            .hasSize(1);
                                    newer.exchangeData();
                                })
                        .counting(Reason.PROMOTED),
                Row.of("without a cluster, an unknown connection is reset immediately", script -> {
                            Packet data = fullNat(script).request(ACK);
                            script.fromClientResized(data)
                                    .replied(Reason.CONNECTION_UNKNOWN, SnatConnection.reset(data));
                        })
                        .counting(Reason.CONNECTION_UNKNOWN),
                Row.of(
                                "while flows are copied from an earlier data path, neither end of an unknown one is reset",
                                script -> {
                                    SnatConnection connection = fullNat(script);
                                    try (SettingsTable settings = new SettingsTable(
                                            script.path().objects().map(MapShape.SETTINGS))) {
                                        settings.pauseExpiry(
                                                script.path().tables().now() - 1, new Jiffies(Setup.HZ));
                                    }
                                    script.fromClient(connection.request(ACK)).dropped(Reason.FLOW_PENDING);
                                    script.fromTarget(connection.reply(ACK)).dropped(Reason.FLOW_PENDING);
                                })
                        .atAllHooks()
                        .counting(Reason.FLOW_PENDING));
    }

    /**
     * Sends a client's packet, and expects the target's traffic counters to increase. Weir counts a packet before it
     * looks up the route. So the counters increase even if Weir cannot forward the packet.
     */
    static Step sendCounted(PacketScript script, Packet packet, Role target) {
        return script.fromClient(packet)
                .counting(target, Count.PACKETS_FORWARD)
                .counting(target, Count.BYTES_FORWARD, packet.ipBytes().length);
    }

    static Packet error(PacketScript script, Role from, Role to, Packet quoted) {
        return tooBig(script, from, to, quoted, 1280);
    }

    private static Packet tooBig(PacketScript script, Role from, Role to, Packet quoted, int mtu) {
        return Packet.between(
                script.family(),
                from,
                to,
                new Icmp(script.family(), script.isV4() ? 3 : 2, script.isV4() ? 4 : 0, mtu, quoted.ipBytes()));
    }

    static byte[] icmpErrorFrame(Packet original, int type, int code, int rest) {
        boolean v4 = original.family() == Family.V4;
        byte[] quote = Arrays.copyOf(original.ipBytes(), Math.min(original.ipBytes().length, v4 ? 548 : 1232));
        byte[] frame = SnatConnection.replyTo(original, new Icmp(original.family(), type, code, rest, quote))
                .frame();
        if (v4) { // ICMP errors use the IP precedence "internetwork control"
            ByteBuffer header = ByteBuffer.wrap(frame).put(15, (byte) 0xc0).putShort(24, (short) 0);
            header.putShort(24, (short) new Checksum().add(frame, 14, 34).value());
        }
        return frame;
    }
}
