// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.maps.HostTables;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Test cases in which another node load-balances a connection, and this host is one of its endpoints. This host acts
 * either as the client or as the backend (LOCAL_TARGET).
 */
final class EndpointRows {

    /** The other cluster node, which also runs a backend server. */
    private static final Role PEER = OTHER_TARGET;

    private EndpointRows() {}

    static List<Row> all() {
        return Stream.of(fullNat(), nat(), translatedByPeer(), directReturn())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> fullNat() {
        return List.of(
                Row.of("a local server's replies and errors to a peer's source address leave untranslated", script -> {
                            SnatConnection flow = addFullNatReplica(script);
                            script.fromTarget(flow.reply(ACK)).passed(Reason.NOT_SERVICE);
                            Packet request = flow.translated(flow.request(ACK));
                            script.fromTarget(IcmpRows.error(script, LOCAL_TARGET, VIP, request, Integer.MAX_VALUE))
                                    .passed(Reason.ICMP_UNMATCHED);
                            assertThat(script.path().replicas().size()).isEqualTo(1);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.NOT_SERVICE, Reason.ICMP_UNMATCHED),
                Row.of("a client with the address of the local server reaches it from the VIP", script -> {
                            script.setTargets(LOCAL_TARGET);
                            script.setModes(FullNatRows.FULL_NAT);
                            SnatConnection flow = SnatConnection.defaults(script)
                                    .withClient(LOCAL_TARGET)
                                    .withTarget(LOCAL_TARGET)
                                    .withSource(VIP, Modes.FIRST_PORT);
                            script.injectAt(
                                            Hook.INGRESS,
                                            Side.LOOPBACK,
                                            flow.syn().frame())
                                    .counting(LOCAL_TARGET, Count.SYNS)
                                    .rewritten(Reason.LOCAL_TARGET, flow.translated(flow.syn()));
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.LOCAL_TARGET),
                Row.of("once the source address has moved here, a local server is reached through loopback", script -> {
                            SnatConnection flow = addFullNatReplica(script);
                            withLocalVip(script, () -> {
                                Packet request = flow.request(ACK);
                                script.fromClient(request)
                                        .promoting(LOCAL_TARGET)
                                        .withReason(Reason.LOCAL_TARGET)
                                        .sent(flow.translated(request).with(Mac.NONE, request.sourceMac()));
                                Packet reply = flow.reply(ACK).with(Mac.NONE, Mac.NONE);
                                script.injectAt(Hook.EGRESS, Side.LOOPBACK, reply.frame())
                                        .passed(Reason.NOT_SERVICE);
                                script.injectAt(Hook.INGRESS, Side.LOOPBACK, reply.frame())
                                        .sent(flow.returned(reply));
                            });
                        })
                        .at(Hook.XDP)
                        .counting(Reason.PROMOTED, Reason.LOCAL_TARGET));
    }

    private static List<Row> nat() {
        return List.of(
                Row.of("in NAT, a local server's replies to a peer's flow go to their gateway untranslated", script -> {
                            script.addReplica(FAR_CLIENT, VIP, LOCAL_TARGET, TCP);
                            script.addReplica(FAR_CLIENT, VIP, LOCAL_TARGET, UDP);
                            script.fromTarget(script.tcp(LOCAL_TARGET, FAR_CLIENT, ACK))
                                    .passed(Reason.NOT_SERVICE);
                            script.fromTarget(script.udp(LOCAL_TARGET, FAR_CLIENT))
                                    .passed(Reason.NOT_SERVICE);
                            assertThat(script.path().replicas().size()).isEqualTo(2);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.NOT_SERVICE),
                promotingRow(
                        "the VIP has moved here",
                        script -> withLocalVip(script, () -> expectPromotion(script, FAR_CLIENT))),
                promotingRow("its client is on the link", script -> expectPromotion(script, CLIENT)),
                promotingRow("the listener is in full NAT", script -> {
                    script.setModes(Modes.of(Flag.FULL_NAT));
                    expectPromotion(script, FAR_CLIENT);
                }),
                promotingRow("the listener is in full NAT and has no address", script -> {
                    script.setModes(Modes.of(Flag.FULL_NAT));
                    expectPromotion(script, FAR_CLIENT, Role.NON_VIP);
                }));
    }

    private static Row promotingRow(String condition, Consumer<PacketScript> steps) {
        return Row.of("a local server's reply to a peer's NAT flow is translated if " + condition, steps)
                .at(Hook.EGRESS)
                .counting(Reason.PROMOTED);
    }

    private static void expectPromotion(PacketScript script, Role client) {
        expectPromotion(script, client, VIP);
    }

    private static void expectPromotion(PacketScript script, Role client, Role vip) {
        script.addReplica(client, vip, LOCAL_TARGET, TCP);
        Packet reply = script.tcp(LOCAL_TARGET, client, ACK);
        script.injectAt(Hook.EGRESS, Side.LOOPBACK, reply.frame())
                .promoting(LOCAL_TARGET)
                .translated(reply.withSource(vip));
    }

    private static List<Row> translatedByPeer() {
        return List.of(Row.of(
                        "the node with the VIP forwards a reply that the server's node has translated", script -> {
                            script.handshake();
                            Packet reply = script.tcp(TARGET, CLIENT, ACK).withSource(VIP);
                            script.fromTarget(reply).passed(Reason.NOT_SERVICE);
                            withLocalVip(script, () -> {
                                script.fromTarget(reply)
                                        .counting(Count.PACKETS_REPLY)
                                        .counting(TARGET, Count.BYTES_REPLY, reply.ipBytes().length)
                                        .sent(reply.routed(Side.CLIENTS, CLIENT));
                                script.fromTarget(reply.withDestination(OTHER_CLIENT))
                                        .passed(Reason.NOT_SERVICE);
                            });
                        })
                .counting(Reason.NOT_SERVICE));
    }

    private static List<Row> directReturn() {
        return List.of(
                Row.of("with direct return, a frame from another server of the VIP is not balanced again", script -> {
                            enableDsrWithPeer(script);
                            // Later SYNs take the fast path only if the target's next hop is cached. Forward one SYN
                            // first to fill that cache.
                            expectSynForwarded(script, OTHER_CLIENT);
                            Packet reply = script.tcp(VIP, CLIENT, ACK);
                            for (Packet packet : List.of(
                                    script.syn(CLIENT, VIP),
                                    script.tcp(CLIENT, VIP, ACK),
                                    script.udp(CLIENT, VIP),
                                    IcmpRows.error(script, Role.ROUTER, VIP, reply, Integer.MAX_VALUE))) {
                                script.fromClient(fromPeer(packet)).passed(Reason.LOCAL_TARGET);
                            }
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .counting(Reason.LOCAL_TARGET),
                Row.of("with direct return, an ACK from another server completes no handshake here", script -> {
                            enableDsrWithPeer(script);
                            expectSynForwarded(script, CLIENT);
                            script.fromClient(fromPeer(script.tcp(CLIENT, VIP, ACK)))
                                    .passed(Reason.LOCAL_TARGET);
                        })
                        .counting(Reason.LOCAL_TARGET),
                Row.of("with direct return, a SYN from another server ends an earlier flow of its port", script -> {
                            enableDsrWithPeer(script);
                            expectSynForwarded(script, CLIENT);
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sentTo(
                                            TARGET,
                                            ack,
                                            ack.routed(Side.SERVERS, TARGET).frame());
                            script.fromClient(fromPeer(script.syn(CLIENT, VIP)))
                                    .ending(TARGET)
                                    .passed(Reason.LOCAL_TARGET);
                            script.fromClient(fromPeer(ack)).passed(Reason.LOCAL_TARGET);
                        })
                        .counting(Reason.LOCAL_TARGET),
                Row.of("with direct return, a client on this host whose address is the VIP stays here", script -> {
                            script.setModes(Modes.of(Flag.DSR));
                            Packet syn =
                                    script.syn(CLIENT, VIP).withSource(VIP.address(script.family()), CLIENT.port());
                            script.inject(Side.LOOPBACK, syn).passed(Reason.LOCAL_TARGET);
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.LOCAL_TARGET));
    }

    private static SnatConnection addFullNatReplica(PacketScript script) {
        script.setModes(Modes.of(Flag.FULL_NAT));
        SnatConnection flow =
                SnatConnection.defaults(script).withTarget(LOCAL_TARGET).withSource(VIP, Modes.FIRST_PORT);
        script.path().replicas().put(PeerFlows.PEER, List.of(flow.toReplica()));
        return flow;
    }

    private static void withLocalVip(PacketScript script, Runnable steps) {
        script.path().withLocalAddress(VIP.address(script.family()), steps);
    }

    static void enableDsrWithPeer(PacketScript script) {
        script.setModes(Modes.of(Flag.DSR));
        HostTables.writeServerMacs(
                script.path().objects(),
                Map.of(VIP.address(script.family()), List.of(PEER.mac().bytes())));
    }

    static Packet fromPeer(Packet packet) {
        return packet.with(packet.destinationMac(), PEER.mac());
    }

    private static void expectSynForwarded(PacketScript script, Role client) {
        Packet syn = script.syn(client, VIP);
        script.fromClient(syn)
                .counting(Count.SYNS)
                .sentTo(TARGET, syn, syn.routed(Side.SERVERS, TARGET).frame());
    }
}
