// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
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
 * either as the client or as the backend (OWN_TARGET).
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
                Row.of("a local server's replies and errors to a peer's source address leave untranslated", story -> {
                            Translated flow = peerHasFullNatFlow(story);
                            story.target(flow.reply(ACK)).passed(Reason.NOT_SERVICE);
                            Packet request = flow.translated(flow.request(ACK));
                            story.target(IcmpRows.error(story, OWN_TARGET, VIP, request, Integer.MAX_VALUE))
                                    .passed(Reason.ICMP_UNMATCHED);
                            assertThat(story.path().shadows().size()).isEqualTo(1);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.NOT_SERVICE, Reason.ICMP_UNMATCHED),
                Row.of("a client with the address of the local server reaches it from the VIP", story -> {
                            story.weights(OWN_TARGET);
                            story.forwardBy(FullNatRows.FULL_NAT);
                            Translated flow = Translated.usual(story)
                                    .of(OWN_TARGET)
                                    .to(OWN_TARGET)
                                    .as(VIP, Modes.FIRST_PORT);
                            story.at(Hook.INGRESS, Side.LOOPBACK, flow.syn().frame())
                                    .counting(OWN_TARGET, Count.SYNS)
                                    .rewritten(Reason.LOCAL_TARGET, flow.translated(flow.syn()));
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.LOCAL_TARGET),
                Row.of("once the source address has moved here, a local server is reached through loopback", story -> {
                            Translated flow = peerHasFullNatFlow(story);
                            withLocalVip(story, () -> {
                                Packet request = flow.request(ACK);
                                story.client(request)
                                        .promoting(OWN_TARGET)
                                        .noting(Reason.LOCAL_TARGET)
                                        .sent(flow.translated(request).with(Mac.NONE, request.from()));
                                Packet reply = flow.reply(ACK).with(Mac.NONE, Mac.NONE);
                                story.at(Hook.EGRESS, Side.LOOPBACK, reply.frame())
                                        .passed(Reason.NOT_SERVICE);
                                story.at(Hook.INGRESS, Side.LOOPBACK, reply.frame())
                                        .sent(flow.returned(reply));
                            });
                        })
                        .at(Hook.XDP)
                        .counting(Reason.PROMOTED, Reason.LOCAL_TARGET));
    }

    private static List<Row> nat() {
        return List.of(
                Row.of("in NAT, a local server's replies to a peer's flow go to their gateway untranslated", story -> {
                            story.carriedByPeer(FAR_CLIENT, VIP, OWN_TARGET, TCP);
                            story.carriedByPeer(FAR_CLIENT, VIP, OWN_TARGET, UDP);
                            story.target(story.tcp(OWN_TARGET, FAR_CLIENT, ACK)).passed(Reason.NOT_SERVICE);
                            story.target(story.udp(OWN_TARGET, FAR_CLIENT)).passed(Reason.NOT_SERVICE);
                            assertThat(story.path().shadows().size()).isEqualTo(2);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.NOT_SERVICE),
                promotingRow(
                        "the VIP has moved here",
                        story -> withLocalVip(story, () -> expectPromotion(story, FAR_CLIENT))),
                promotingRow("its client is on the link", story -> expectPromotion(story, CLIENT)),
                promotingRow("the listener is in full NAT", story -> {
                    story.forwardBy(Modes.of(Flag.FULL_NAT));
                    expectPromotion(story, FAR_CLIENT);
                }));
    }

    private static Row promotingRow(String condition, Consumer<Story> steps) {
        return Row.of("a local server's reply to a peer's NAT flow is translated if " + condition, steps)
                .at(Hook.EGRESS)
                .counting(Reason.PROMOTED);
    }

    private static void expectPromotion(Story story, Role client) {
        story.carriedByPeer(client, VIP, OWN_TARGET, TCP);
        Packet reply = story.tcp(OWN_TARGET, client, ACK);
        story.at(Hook.EGRESS, Side.LOOPBACK, reply.frame())
                .promoting(OWN_TARGET)
                .translated(reply.outOf(VIP));
    }

    private static List<Row> translatedByPeer() {
        return List.of(Row.of("the node with the VIP forwards a reply that the server's node has translated", story -> {
                    story.handshake();
                    Packet reply = story.tcp(TARGET, CLIENT, ACK).outOf(VIP);
                    story.target(reply).passed(Reason.NOT_SERVICE);
                    withLocalVip(story, () -> {
                        story.target(reply)
                                .counting(Count.PACKETS_REPLY)
                                .counting(TARGET, Count.BYTES_REPLY, reply.network().length)
                                .sent(reply.routed(Side.CLIENTS, CLIENT));
                        story.target(reply.toward(OTHER_CLIENT)).passed(Reason.NOT_SERVICE);
                    });
                })
                .counting(Reason.NOT_SERVICE));
    }

    private static List<Row> directReturn() {
        return List.of(
                Row.of("with direct return, a frame from another server of the VIP is not balanced again", story -> {
                            servesWithPeer(story);
                            // Later SYNs take the fast path only if the target's next hop is cached. Forward one SYN
                            // first to fill that cache.
                            expectSynForwarded(story, OTHER_CLIENT);
                            Packet reply = story.tcp(VIP, CLIENT, ACK);
                            for (Packet packet : List.of(
                                    story.syn(CLIENT, VIP),
                                    story.tcp(CLIENT, VIP, ACK),
                                    story.udp(CLIENT, VIP),
                                    IcmpRows.error(story, Role.ROUTER, VIP, reply, Integer.MAX_VALUE))) {
                                story.client(fromPeer(packet)).passed(Reason.LOCAL_TARGET);
                            }
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .counting(Reason.LOCAL_TARGET),
                Row.of("with direct return, an ACK from another server completes no handshake here", story -> {
                            servesWithPeer(story);
                            expectSynForwarded(story, CLIENT);
                            story.client(fromPeer(story.tcp(CLIENT, VIP, ACK))).passed(Reason.LOCAL_TARGET);
                        })
                        .counting(Reason.LOCAL_TARGET),
                Row.of("with direct return, a SYN from another server ends an earlier flow of its port", story -> {
                            servesWithPeer(story);
                            expectSynForwarded(story, CLIENT);
                            Packet ack = story.tcp(CLIENT, VIP, ACK);
                            story.client(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sentTo(
                                            TARGET,
                                            ack,
                                            ack.routed(Side.SERVERS, TARGET).frame());
                            story.client(fromPeer(story.syn(CLIENT, VIP)))
                                    .ending(TARGET)
                                    .passed(Reason.LOCAL_TARGET);
                            story.client(fromPeer(ack)).passed(Reason.LOCAL_TARGET);
                        })
                        .counting(Reason.LOCAL_TARGET),
                Row.of("with direct return, a client on this host whose address is the VIP stays here", story -> {
                            story.forwardBy(Modes.of(Flag.DSR));
                            Packet syn = story.syn(CLIENT, VIP).outOf(VIP.address(story.family()), CLIENT.port());
                            story.here(Side.LOOPBACK, syn).passed(Reason.LOCAL_TARGET);
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.LOCAL_TARGET));
    }

    private static Translated peerHasFullNatFlow(Story story) {
        story.forwardBy(Modes.of(Flag.FULL_NAT));
        Translated flow = Translated.usual(story).to(OWN_TARGET).as(VIP, Modes.FIRST_PORT);
        story.path().shadows().put(PeerFlows.PEER, List.of(flow.asPeerHasIt()));
        return flow;
    }

    private static void withLocalVip(Story story, Runnable steps) {
        story.path().withLocalAddress(VIP.address(story.family()), steps);
    }

    static void servesWithPeer(Story story) {
        story.forwardBy(Modes.of(Flag.DSR));
        HostTables.writeServerMacs(
                story.path().objects(),
                Map.of(VIP.address(story.family()), List.of(PEER.mac().bytes())));
    }

    static Packet fromPeer(Packet packet) {
        return packet.with(packet.to(), PEER.mac());
    }

    private static void expectSynForwarded(Story story, Role client) {
        Packet syn = story.syn(client, VIP);
        story.client(syn)
                .counting(Count.SYNS)
                .sentTo(TARGET, syn, syn.routed(Side.SERVERS, TARGET).frame());
    }
}
