// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.OTHER_TARGET;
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

    static Row row(String description, Consumer<PacketScript> script) {
        return Row.of("across families, " + description, script);
    }

    static List<Row> all() {
        return List.of(
                row("a TCP connection is translated from its SYN to its last FIN", script -> {
                    CrossFamilyConnection connection =
                            CrossFamilyConnection.start(script).connect();
                    connection.exchangeData();
                    connection.sendReply(connection.reply(FIN | ACK));
                    connection.sendRequest(connection.request(FIN | ACK));
                    assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow())
                            .returns(Tables.State.CLOSING, Tables.Flow::state)
                            .returns(TARGET.address(connection.targetFamily()), Tables.Flow::address);
                }),
                row("datagrams of any length are translated", script -> {
                    CrossFamilyConnection flow =
                            CrossFamilyConnection.start(script).establishUdp();
                    for (int bytes : new int[] {0, 1, 12, 13, 512, 1400}) {
                        flow.ends().forEach(end -> end.assertTranslated(end.packet(flow.datagram(bytes))));
                    }
                }),
                row("a target's refusal reaches the client", script -> {
                    CrossFamilyConnection connection =
                            CrossFamilyConnection.start(script).sendSyn();
                    Packet reset = connection.reply(
                            new Tcp(0, 0, RST | ACK, 0, PacketScript.CLIENT_ISN + 1, new byte[0], new byte[0]));
                    connection.sendReply(connection.server().send(reset).counting(Count.HANDSHAKE_RESETS), reset);
                }),
                row("a target of the other family is not used without :cross-family", script -> {
                            CrossFamilyConnection connection =
                                    CrossFamilyConnection.start(script, FullNatRows.FULL_NAT, TARGET);
                            script.fromClient(connection.syn()).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                row("a target of the client's own family still gets plain full NAT", script -> {
                    script.setModes(CrossFamilyConnection.MODES);
                    SnatConnection.defaults(script).connect().exchangeData();
                }),
                row("a connection keeps its translation after the group has changed its family", script -> {
                    CrossFamilyConnection connection =
                            CrossFamilyConnection.start(script).connect();
                    script.setTargets(TARGET);
                    script.setModes(FullNatRows.FULL_NAT);
                    SnatConnection plain =
                            SnatConnection.defaults(script).fromPort(7).connect();
                    connection.exchangeData();
                    plain.exchangeData();
                }),
                row(
                        "the source is a listed address, or else a VIP in the target's network, or else the host's",
                        script -> {
                            CrossFamilyConnection fromHost = CrossFamilyConnection.start(
                                            script, CrossFamilyConnection.MODES.withVip(VIP), TARGET)
                                    .connect();
                            script.setModes(CrossFamilyConnection.MODES.withVip(SERVER_ROUTER));
                            CrossFamilyConnection fromVip = fromHost.fromPort(1)
                                    .withTarget(OTHER_TARGET)
                                    .withSource(SERVER_ROUTER, Modes.FIRST_PORT);
                            CrossFamilyConnection.setTargets(script, OTHER_TARGET);
                            fromVip.connect();
                            script.setModes(CrossFamilyConnection.MODES
                                    .withVip(SERVER_ROUTER)
                                    .withSources(VIP)
                                    .withPorts(2)
                                    .withShare(1, 2));
                            CrossFamilyConnection fromListedSource = fromVip.fromPort(2)
                                    .withSource(VIP, Modes.FIRST_PORT + 1)
                                    .connect();
                            List.of(fromHost, fromVip, fromListedSource).forEach(CrossFamilyConnection::exchangeData);
                        }),
                row("a packet from another host, or for another source address or port, is not translated", script -> {
                            CrossFamilyConnection connection =
                                    CrossFamilyConnection.start(script).connect();
                            connection.exchangeData();
                            Packet reply = connection.reply(ACK);
                            Stream.of(
                                            connection.withTarget(OTHER_TARGET).reply(ACK),
                                            connection
                                                    .withSource(SERVER_ROUTER, Modes.FIRST_PORT)
                                                    .reply(ACK),
                                            connection
                                                    .withSource(Modes.HOST, Modes.FIRST_PORT + 1)
                                                    .reply(ACK),
                                            reply.withSource(withSwappedWords(reply.source()), TARGET.port()),
                                            SnatConnection.defaults(script).reply(ACK))
                                    .forEach(other ->
                                            script.inject(Side.SERVERS, other).passed(Reason.NOT_SERVICE));
                        })
                        .counting(Reason.NOT_SERVICE),
                row("a target on this host gets its packets through the loopback interface", script -> {
                            CrossFamilyConnection connection =
                                    CrossFamilyConnection.start(script, CrossFamilyConnection.MODES, LOCAL_TARGET);
                            Packet syn = connection.syn();
                            Step step = connection
                                    .client()
                                    .send(syn)
                                    .withReason(Reason.LOCAL_TARGET)
                                    .counting(LOCAL_TARGET, Count.SYNS);
                            connection
                                    .client()
                                    .assertDelivered(
                                            step,
                                            syn,
                                            connection
                                                    .client()
                                                    .translated(syn)
                                                    .withTtl(syn.ttl())
                                                    .with(Mac.NONE, syn.sourceMac()));
                        })
                        .counting(Reason.LOCAL_TARGET),
                row(
                                "the reply of a target on this host is left for the ingress hook of the loopback interface",
                                script -> {
                                    CrossFamilyConnection connection = CrossFamilyConnection.start(
                                            script, CrossFamilyConnection.MODES, LOCAL_TARGET);
                                    script.path()
                                            .process(
                                                    Hook.INGRESS,
                                                    Side.CLIENTS,
                                                    connection.syn().frame(),
                                                    0);
                                    connection
                                            .server()
                                            .send(connection.reply(SYN | ACK))
                                            .passed(Reason.NOT_SERVICE);
                                })
                        .at(Hook.EGRESS)
                        .counting(Reason.NOT_SERVICE),
                row("a reply that the kernel has already routed in the target's family is dropped", script -> {
                            CrossFamilyConnection connection = CrossFamilyConnection.start(script);
                            script.path()
                                    .process(
                                            Hook.INGRESS,
                                            Side.CLIENTS,
                                            connection.syn().frame(),
                                            0);
                            connection
                                    .server()
                                    .send(connection.reply(SYN | ACK))
                                    .dropped(Reason.UNTRANSLATABLE);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.UNTRANSLATABLE));
    }

    /** Returns a different address. For IPv6, the new address has the same hash as the original. */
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
