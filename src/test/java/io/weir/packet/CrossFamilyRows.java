// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Transport.Tcp;
import io.weir.packet.Transport.Udp;
import io.weir.stats.Reason;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Test cases for translating TCP and UDP between IPv4 and IPv6 (RFC 7915). If a case runs with an IPv4 client, the
 * target uses IPv6, and vice versa.
 */
final class CrossFamilyRows {

    private CrossFamilyRows() {}

    static Row row(String sentence, Consumer<Story> story) {
        return Row.of("across families, " + sentence, story);
    }

    static List<Row> all() {
        return List.of(
                row("a TCP connection is translated from its SYN to its last FIN", story -> {
                    Crossing connection = Crossing.start(story).connects();
                    connection.exchanges();
                    connection.answers(connection.reply(FIN | ACK));
                    connection.asks(connection.request(FIN | ACK));
                    assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow())
                            .returns(Tables.State.CLOSING, Tables.Flow::state)
                            .returns(TARGET.address(connection.targetFamily()), Tables.Flow::address);
                }),
                row("datagrams of any length are translated", story -> {
                    Crossing flow = Crossing.start(story).associates();
                    for (int bytes : new int[] {0, 1, 12, 13, 512, 1400}) {
                        flow.ends().forEach(end -> end.passes(end.packet(flow.datagram(bytes))));
                    }
                }),
                row("a target's refusal reaches the client", story -> {
                    Crossing connection = Crossing.start(story).begins();
                    Packet reset = connection.reply(
                            new Tcp(0, 0, RST | ACK, 0, Story.CLIENT_ISN + 1, new byte[0], new byte[0]));
                    connection.answers(connection.server().sends(reset).counting(Count.HANDSHAKE_RESETS), reset);
                }),
                row("a target of the other family is not used without :cross-family", story -> {
                            Crossing connection = Crossing.start(story, FullNatRows.FULL_NAT, TARGET);
                            story.client(connection.syn()).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                row("a target of the client's own family still gets plain full NAT", story -> {
                    story.forwardBy(Crossing.MODES);
                    Translated.usual(story).connects().exchanges();
                }),
                row("a connection keeps its translation after the group has changed its family", story -> {
                    Crossing connection = Crossing.start(story).connects();
                    story.weights(TARGET);
                    story.forwardBy(FullNatRows.FULL_NAT);
                    Translated plain = Translated.usual(story).fromPort(7).connects();
                    connection.exchanges();
                    plain.exchanges();
                }),
                row(
                        "the source is a listed address, or else a VIP in the target's network, or else the host's",
                        story -> {
                            Crossing byHost = Crossing.start(story, Crossing.MODES.withVip(VIP), TARGET)
                                    .connects();
                            story.forwardBy(Crossing.MODES.withVip(SERVER_ROUTER));
                            Crossing byVip = byHost.fromPort(1).to(OTHER_TARGET).as(SERVER_ROUTER, Modes.FIRST_PORT);
                            Crossing.sendTo(story, OTHER_TARGET);
                            byVip.connects();
                            story.forwardBy(Crossing.MODES
                                    .withVip(SERVER_ROUTER)
                                    .withSources(VIP)
                                    .withPorts(2)
                                    .withShare(1, 2));
                            Crossing listed = byVip.fromPort(2)
                                    .as(VIP, Modes.FIRST_PORT + 1)
                                    .connects();
                            List.of(byHost, byVip, listed).forEach(Crossing::exchanges);
                        }),
                row("a packet from another host, or for another source address or port, is not translated", story -> {
                            Crossing connection = Crossing.start(story).connects();
                            connection.exchanges();
                            Packet reply = connection.reply(ACK);
                            Stream.of(
                                            connection.to(OTHER_TARGET).reply(ACK),
                                            connection
                                                    .as(SERVER_ROUTER, Modes.FIRST_PORT)
                                                    .reply(ACK),
                                            connection
                                                    .as(Modes.HOST, Modes.FIRST_PORT + 1)
                                                    .reply(ACK),
                                            reply.outOf(withSwappedWords(reply.source()), TARGET.port()),
                                            Translated.usual(story).reply(ACK))
                                    .forEach(other ->
                                            story.here(Side.SERVERS, other).passed(Reason.NOT_SERVICE));
                        })
                        .counting(Reason.NOT_SERVICE),
                row("a target on this host gets its packets through the loopback interface", story -> {
                            Crossing connection = Crossing.start(story, Crossing.MODES, OWN_TARGET);
                            Packet syn = connection.syn();
                            Step step = connection
                                    .client()
                                    .sends(syn)
                                    .noting(Reason.LOCAL_TARGET)
                                    .counting(OWN_TARGET, Count.SYNS);
                            connection
                                    .client()
                                    .arrives(
                                            step,
                                            syn,
                                            connection
                                                    .client()
                                                    .translated(syn)
                                                    .withHops(syn.hops())
                                                    .with(Mac.NONE, syn.from()));
                        })
                        .counting(Reason.LOCAL_TARGET),
                row(
                                "the reply of a target on this host is left for the ingress hook of the loopback interface",
                                story -> {
                                    Crossing connection = Crossing.start(story, Crossing.MODES, OWN_TARGET);
                                    story.path()
                                            .pass(
                                                    Hook.INGRESS,
                                                    Side.CLIENTS,
                                                    connection.syn().frame(),
                                                    0);
                                    connection
                                            .server()
                                            .sends(connection.reply(SYN | ACK))
                                            .passed(Reason.NOT_SERVICE);
                                })
                        .at(Hook.EGRESS)
                        .counting(Reason.NOT_SERVICE),
                row("a reply that the kernel has already routed in the target's family is dropped", story -> {
                            Crossing connection = Crossing.start(story);
                            story.path()
                                    .pass(
                                            Hook.INGRESS,
                                            Side.CLIENTS,
                                            connection.syn().frame(),
                                            0);
                            connection
                                    .server()
                                    .sends(connection.reply(SYN | ACK))
                                    .dropped(Reason.UNTRANSLATABLE);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.UNTRANSLATABLE));
    }

    /**
     * Returns a different address. For IPv6, the result has the same hash as the original: flow records hash an address
     * by XORing its 32-bit words, and this method just swaps two of them.
     */
    private static IpAddress withSwappedWords(IpAddress address) {
        return address.family() == Family.V4
                ? new IpAddress(Family.V4, 0, address.low() + 100)
                : new IpAddress(Family.V6, address.high(), Long.rotateLeft(address.low(), 32));
    }

    static Packet withoutChecksum(Packet packet) {
        Udp udp = (Udp) packet.transport();
        return packet.with(new Udp(udp.sourcePort(), udp.destinationPort(), false, udp.data()));
    }
}
