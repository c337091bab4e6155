// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.NARROW_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
import static io.weir.packet.Role.REFUSED_TARGET;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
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

    static Translated fullNat(Story story) {
        story.forwardBy(FULL_NAT);
        return Translated.usual(story);
    }

    static List<Row> all() {
        return Stream.of(forwarding(), modes(), errors(), peers())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> forwarding() {
        return List.of(
                Row.of("in full NAT the target sees this host's address, and its replies reach the client", story -> {
                    Translated connection = fullNat(story).of(FAR_CLIENT).connects();
                    connection.exchanges();
                    connection.exchanges(); // uses the fast path, because the next hops are cached
                    connection.answers(connection.reply(FIN | ACK));
                    connection.asks(connection.request(FIN | ACK));
                }),
                Row.of("full NAT translates the source of datagrams and their fragments", story -> {
                    Translated flow = fullNat(story);
                    Packet datagram = story.udp(CLIENT, VIP, 100);
                    flow.asks(datagram);
                    flow.answers(flow.reply(story.udp(TARGET, CLIENT)));
                    story.client(datagram).confirming(TARGET).sent(flow.forwarded(datagram));
                    Packet answer = flow.reply(story.udp(TARGET, CLIENT, 100));
                    for (int i = 0; i < 2; i++) {
                        story.client(datagram.pieces(64).get(i))
                                .sent(flow.forwarded(datagram).pieces(64).get(i));
                        story.target(answer.pieces(64).get(i))
                                .sent(flow.returned(answer).pieces(64).get(i));
                    }
                }),
                Row.of("a listed source address wins over the host's, also if it is the VIP", story -> {
                    story.forwardBy(FULL_NAT.withSources(SERVER_ROUTER));
                    Translated listed = Translated.usual(story)
                            .as(SERVER_ROUTER, Modes.FIRST_PORT)
                            .connects();
                    story.forwardBy(FULL_NAT.withSources(VIP));
                    Translated byVip =
                            listed.of(OTHER_CLIENT).as(VIP, Modes.FIRST_PORT).connects();
                    listed.exchanges();
                    byVip.exchanges();
                    byVip.exchanges();
                }),
                Row.of(
                        "a VIP in the target's network is the source, and another such VIP has ports of its own",
                        story -> {
                            story.node(setup -> setup.with(
                                            Setup.vip(OTHER_TARGET, story.family(), Setup.PROXY, Setup.GROUP))
                                    .with(Setup.vip(THIRD_TARGET, story.family(), Setup.PROXY, Setup.GROUP)));
                            story.forwardBy(FULL_NAT);
                            List<Translated> both = Stream.of(OTHER_TARGET, THIRD_TARGET)
                                    .map(vip -> new Translated(
                                                    story, CLIENT, CLIENT.port(), vip, TARGET, vip, Modes.FIRST_PORT)
                                            .connects())
                                    .toList();
                            both.forEach(Translated::exchanges);
                        }),
                Row.of("full NAT works with IP forwarding disabled", story -> {
                    Translated connection = fullNat(story).connects();
                    story.node(setup -> setup); // reinstalling the setup clears the cached next hops
                    story.here(Side.QUIET, connection.request(ACK)).sent(connection.forwarded(connection.request(ACK)));
                    story.here(Side.QUIET, connection.reply(ACK)).sent(connection.returned(connection.reply(ACK)));
                }),
                Row.of(
                                "a target's packet for the client's own address, or for another port, is not translated",
                                story -> {
                                    Translated connection = fullNat(story).connects();
                                    connection.exchanges();
                                    story.target(story.tcp(TARGET, CLIENT, ACK)).passed(Reason.NOT_SERVICE);
                                    story.target(connection
                                                    .as(Modes.HOST, Modes.FIRST_PORT + 1)
                                                    .reply(ACK))
                                            .passed(Reason.NOT_SERVICE);
                                    story.target(connection
                                                    .as(SERVER_ROUTER, Modes.FIRST_PORT)
                                                    .reply(ACK))
                                            .passed(Reason.NOT_SERVICE);
                                    story.target(connection.to(OTHER_TARGET).reply(ACK))
                                            .passed(Reason.NOT_SERVICE);
                                })
                        .counting(Reason.NOT_SERVICE),
                Row.of("a target on this host sees the client's address", story -> {
                            story.forwardBy(FULL_NAT);
                            story.weights(OWN_TARGET);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .counting(OWN_TARGET, Count.SYNS)
                                    .rewritten(Reason.LOCAL_TARGET, syn.toward(OWN_TARGET));
                        })
                        .counting(Reason.LOCAL_TARGET));
    }

    private static List<Row> modes() {
        return List.of(
                Row.of(
                        "a change of the mode leaves connections as they are, and applies to the port's next one",
                        story -> {
                            story.handshake();
                            Translated later = fullNat(story).of(OTHER_CLIENT).connects();
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                            story.forwardBy(FULL_NAT.withPorts(2).withShare(1, 2));
                            Translated again = Translated.usual(story).as(Modes.HOST, Modes.FIRST_PORT + 1);
                            again.begins();
                            again.answers(again.reply(story.synAck(TARGET, CLIENT)));
                            story.client(again.request(ACK))
                                    .ending(TARGET)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sent(again.forwarded(again.request(ACK)));
                            story.forwardBy(Modes.of());
                            later.exchanges();
                            again.exchanges();
                            story.handshake(FAR_CLIENT, VIP, TARGET);
                        }),
                Row.of("hairpin translates only the target itself and its neighbours", story -> {
                    story.forwardBy(Modes.of(Flag.HAIRPIN).withSources(VIP));
                    story.handshake();
                    Translated neighbour = Translated.usual(story)
                            .of(SERVER_ROUTER)
                            .fromPort(40_000)
                            .as(VIP, Modes.FIRST_PORT);
                    neighbour.connects().exchanges();
                    story.forwardBy(Modes.of(Flag.HAIRPIN));
                    Translated itself = Translated.usual(story).of(TARGET).fromPort(40_000);
                    itself.begins();
                    Packet synAck = itself.reply(story.synAck(TARGET, TARGET));
                    // Correct the expected counters, so that this SYN-ACK counts as a reply. The test helper mistakes
                    // it for a request, because the client and the target have the same address here.
                    int bytes = synAck.network().length;
                    story.target(synAck)
                            .counting(TARGET, Count.PACKETS_FORWARD, -1)
                            .counting(TARGET, Count.BYTES_FORWARD, -bytes)
                            .counting(TARGET, Count.PACKETS_REPLY, 1)
                            .counting(TARGET, Count.BYTES_REPLY, bytes)
                            .sent(itself.returned(synAck));
                }));
    }

    private static List<Row> errors() {
        return List.of(
                Row.of("ICMP errors pass full NAT both ways, and leave with this host's addresses", story -> {
                    Translated connection = fullNat(story).connects();
                    Packet request = connection.request(ACK);
                    Packet reply = connection.reply(ACK);
                    story.here(Side.SERVERS, error(story, SERVER_ROUTER, Modes.HOST, connection.translated(request)))
                            .sent(error(story, VIP, CLIENT, request).routed(Side.CLIENTS, CLIENT));
                    story.client(error(story, ROUTER, VIP, reply.outOf(VIP).toward(CLIENT)))
                            .sent(error(story, Modes.HOST, TARGET, reply).routed(Side.SERVERS, TARGET));
                }),
                Row.of("no path MTU below 1,280 is reported to a target, because all clients share it", story -> {
                            Translated connection = fullNat(story).connects();
                            Packet quoted = connection.reply(ACK).outOf(VIP).toward(CLIENT);
                            for (int mtu : new int[] {0, 552, 1279}) {
                                story.client(tooBig(story, ROUTER, VIP, quoted, mtu))
                                        .dropped(Reason.TOO_BIG);
                            }
                            Packet request = connection.request(ACK);
                            story.here(
                                            Side.SERVERS,
                                            tooBig(
                                                    story,
                                                    SERVER_ROUTER,
                                                    Modes.HOST,
                                                    connection.translated(request),
                                                    552))
                                    .sent(tooBig(story, VIP, CLIENT, request, 552)
                                            .routed(Side.CLIENTS, CLIENT));
                        })
                        .counting(Reason.TOO_BIG),
                Row.of("with hairpin, the minimum MTU applies only to flows with a translated source", story -> {
                            story.forwardBy(Modes.of(Flag.HAIRPIN));
                            story.handshake();
                            Packet reply = story.tcp(TARGET, CLIENT, ACK);
                            story.client(tooBig(story, ROUTER, VIP, reply.outOf(VIP), 552))
                                    .sent(tooBig(story, ROUTER, TARGET, reply, 552)
                                            .routed(Side.SERVERS, TARGET));
                            Packet syn = story.syn(SERVER_ROUTER, VIP);
                            story.client(syn)
                                    .counting(Count.SYNS)
                                    .sent(Translated.usual(story).forwarded(syn));
                            story.client(tooBig(story, SERVER_ROUTER, VIP, story.synAck(VIP, SERVER_ROUTER), 552))
                                    .dropped(Reason.TOO_BIG);
                        })
                        .counting(Reason.TOO_BIG),
                Row.of("the sender of an oversized packet gets an ICMP error from the data path", story -> {
                            fullNat(story);
                            story.weights(NARROW_TARGET);
                            Packet large = story.udp(CLIENT, VIP, 1440);
                            told(story, large, NARROW_TARGET)
                                    .answered(
                                            Reason.TOO_BIG, icmp(large, story.v4() ? 3 : 2, story.v4() ? 4 : 0, 1400));
                        })
                        .counting(Reason.TOO_BIG),
                Row.of("the sender of a packet whose TTL expires gets an ICMP error from the data path", story -> {
                            fullNat(story);
                            Packet old = story.udp(CLIENT, VIP).withHops(1);
                            told(story, old, TARGET).answered(Reason.TTL_EXPIRED, icmp(old, story.v4() ? 11 : 3, 0, 0));
                        })
                        .counting(Reason.TTL_EXPIRED),
                Row.of("without a route that the data path can use, the packet is dropped", story -> {
                            fullNat(story);
                            story.weights(UNROUTED_TARGET);
                            story.client(story.udp(CLIENT, VIP)).dropped(Reason.UNROUTABLE);
                            story.weights(REFUSED_TARGET);
                            told(story, story.udp(CLIENT, VIP), REFUSED_TARGET).dropped(Reason.UNROUTABLE);
                        })
                        .counting(Reason.UNROUTABLE));
    }

    private static List<Row> peers() {
        return List.of(
                Row.of(
                                "a replicated connection keeps its source address and port, whichever end sends first",
                                story -> {
                                    Translated first = fullNat(story);
                                    Translated second = first.of(OTHER_CLIENT).as(VIP, Modes.FIRST_PORT);
                                    assertThat(story.path()
                                                    .shadows()
                                                    .put(
                                                            PeerFlows.PEER,
                                                            List.of(first.asPeerHasIt(), second.asPeerHasIt()))
                                                    .stored())
                                            .isEqualTo(2);
                                    story.client(first.of(FAR_CLIENT).syn()).dropped(Reason.NO_SOURCE_PORT);
                                    story.client(first.request(ACK))
                                            .promoting(TARGET)
                                            .sent(first.forwarded(first.request(ACK)));
                                    story.target(second.reply(ACK))
                                            .promoting(TARGET)
                                            .sent(second.returned(second.reply(ACK)));
                                    first.exchanges();
                                    second.exchanges();
                                })
                        .counting(Reason.PROMOTED, Reason.NO_SOURCE_PORT),
                Row.of(
                                "a new replica takes the NAT port of an older replica, but not of an established local flow",
                                story -> {
                                    Translated earlier = fullNat(story);
                                    Translated later = earlier.of(OTHER_CLIENT);
                                    story.path()
                                            .shadows()
                                            .put(PeerFlows.PEER, List.of(earlier.asPeerHasIt(), later.asPeerHasIt()));
                                    assertThat(story.path().shadows().size()).isEqualTo(1);
                                    story.target(later.reply(ACK))
                                            .promoting(TARGET)
                                            .sent(later.returned(later.reply(ACK)));
                                    assertThat(story.path()
                                                    .shadows()
                                                    .put(PeerFlows.PEER, List.of(earlier.asPeerHasIt()))
                                                    .refused())
                                            .hasSize(1);
                                    later.exchanges();
                                })
                        .counting(Reason.PROMOTED),
                Row.of("without a cluster, an unknown connection is reset immediately", story -> {
                            Packet data = fullNat(story).request(ACK);
                            story.client(data).answered(Reason.CONNECTION_UNKNOWN, Translated.reset(data));
                        })
                        .counting(Reason.CONNECTION_UNKNOWN),
                Row.of(
                                "while flows are copied from an earlier data path, neither end of an unknown one is reset",
                                story -> {
                                    Translated connection = fullNat(story);
                                    try (SettingsTable settings = new SettingsTable(
                                            story.path().objects().map(MapShape.SETTINGS))) {
                                        settings.pauseExpiry(
                                                story.path().tables().now() - 1, new Jiffies(Setup.HZ));
                                    }
                                    story.client(connection.request(ACK)).dropped(Reason.FLOW_PENDING);
                                    story.target(connection.reply(ACK)).dropped(Reason.FLOW_PENDING);
                                })
                        .everywhere()
                        .counting(Reason.FLOW_PENDING));
    }

    /**
     * Sends a client's packet and expects the target's counters to include it. The data path updates the counters
     * before it looks up the route, so a packet is counted even if it cannot be forwarded.
     */
    static Step told(Story story, Packet packet, Role target) {
        return story.client(packet)
                .counting(target, Count.PACKETS_FORWARD)
                .counting(target, Count.BYTES_FORWARD, packet.network().length);
    }

    static Packet error(Story story, Role from, Role to, Packet quoted) {
        return tooBig(story, from, to, quoted, 1280);
    }

    private static Packet tooBig(Story story, Role from, Role to, Packet quoted, int mtu) {
        return Packet.between(
                story.family(),
                from,
                to,
                new Icmp(story.family(), story.v4() ? 3 : 2, story.v4() ? 4 : 0, mtu, quoted.network()));
    }

    static byte[] icmp(Packet about, int type, int code, int rest) {
        boolean v4 = about.family() == Family.V4;
        byte[] quote = Arrays.copyOf(about.network(), Math.min(about.network().length, v4 ? 548 : 1232));
        byte[] frame = Translated.answer(about, new Icmp(about.family(), type, code, rest, quote))
                .frame();
        if (v4) { // ICMP errors use the IP precedence "internetwork control"
            ByteBuffer header = ByteBuffer.wrap(frame).put(15, (byte) 0xc0).putShort(24, (short) 0);
            header.putShort(24, (short) new Checksum().add(frame, 14, 34).value());
        }
        return frame;
    }
}
