package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.LOOPBACK_TARGET;
import static io.weir.packet.Role.LOW_MTU_TARGET;
import static io.weir.packet.Role.SILENT_CLIENT;
import static io.weir.packet.Role.SILENT_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.TUNNELLED_CLIENT;
import static io.weir.packet.Role.TUNNELLED_TARGET;
import static io.weir.packet.Role.UNATTACHED_CLIENT;
import static io.weir.packet.Role.UNLINKED_TARGET;
import static io.weir.packet.Role.UNREACHABLE_TARGET;
import static io.weir.packet.Role.UNROUTED_CLIENT;
import static io.weir.packet.Role.UNROUTED_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;
import java.util.function.UnaryOperator;

/** Test cases for forwarding packets, either directly or through the kernel's stack. */
final class ForwardRows {

    private static final byte[] ROUTER_ALERT = {(byte) 0x94, 4, 0, 0};

    private ForwardRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a reply goes to the client's router", script -> {
                    script.handshake(FAR_CLIENT, VIP, TARGET);
                    Packet data = script.tcp(TARGET, FAR_CLIENT, ACK);
                    script.fromTarget(data).sent(script.returned(data, VIP, FAR_CLIENT));
                }),
                indirectTargetRow(
                        "packets to an address of this host go to the kernel's stack",
                        LOCAL_TARGET,
                        Reason.LOCAL_TARGET),
                indirectTargetRow(
                                "packets to a loopback address go to the kernel's stack",
                                LOOPBACK_TARGET,
                                Reason.LOCAL_TARGET)
                        .in(Family.V4),
                Row.of("::1 is reached by the loopback interface", script -> {
                            script.setTargets(LOOPBACK_TARGET);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .counting(LOOPBACK_TARGET, Count.SYNS)
                                    .withReason(Reason.LOCAL_TARGET)
                                    .sent(syn.withDestination(LOOPBACK_TARGET).with(Mac.NONE, syn.sourceMac()));
                        })
                        .in(Family.V6)
                        .counting(Reason.LOCAL_TARGET),
                indirectTargetRow("without a route the stack answers", UNROUTED_TARGET, Reason.NO_ROUTE),
                Row.of("the kernel resolves an unknown next hop and forwards the packet", script -> {
                            script.setTargets(SILENT_TARGET);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .counting(SILENT_TARGET, Count.SYNS)
                                    .withReason(Reason.NO_NEIGHBOUR)
                                    .sent(withUnresolvedMacs(syn.withDestination(SILENT_TARGET)));
                            script.fromClient(syn)
                                    .withReason(Reason.NO_NEIGHBOUR)
                                    .sent(withUnresolvedMacs(syn.withDestination(SILENT_TARGET)));
                        })
                        .counting(Reason.NO_NEIGHBOUR),
                indirectTargetRow(
                        "a packet with an unreachable route goes to the stack, which reports the error",
                        UNREACHABLE_TARGET,
                        Reason.NO_ROUTE),
                indirectTargetRow("a tunnel is left to the stack", TUNNELLED_TARGET, Reason.NOT_REDIRECTABLE),
                Row.of("an interface that does not accept XDP frames is reached through TC", script -> {
                    script.setTargets(UNLINKED_TARGET);
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn)
                            .counting(UNLINKED_TARGET, Count.SYNS)
                            .sent(script.forwarded(syn, UNLINKED_TARGET));
                    Packet synAck = script.synAck(UNLINKED_TARGET, CLIENT);
                    script.fromTarget(synAck).sent(script.returned(synAck));
                    Packet ack = script.tcp(CLIENT, VIP, ACK);
                    script.fromClient(ack)
                            .counting(UNLINKED_TARGET, Count.HANDSHAKES)
                            .confirming(UNLINKED_TARGET)
                            .sent(script.forwarded(ack, UNLINKED_TARGET));
                }),
                Row.of("a packet from an interface that does not forward is left to the stack", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            script.inject(Side.UNATTACHED, syn)
                                    .counting(Count.SYNS)
                                    .rewritten(Reason.FORWARDING_OFF, syn.withDestination(TARGET));
                        })
                        .counting(Reason.FORWARDING_OFF),
                Row.of("a packet from an interface that does not forward does not affect other packets", script -> {
                            Packet unforwardedSyn = script.syn(CLIENT, VIP);
                            script.inject(Side.UNATTACHED, unforwardedSyn)
                                    .counting(Count.SYNS)
                                    .rewritten(Reason.FORWARDING_OFF, unforwardedSyn.withDestination(TARGET));
                            for (int port = 5000; port < 5010; port++) {
                                Packet syn = unforwardedSyn.withSource(CLIENT.address(script.family()), port);
                                script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            }
                        })
                        .counting(Reason.FORWARDING_OFF),
                Row.of("the kernel resolves an unknown client MAC and forwards the reply", script -> {
                            Packet syn = script.syn(SILENT_CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            Packet synAck = script.synAck(TARGET, SILENT_CLIENT);
                            script.fromTarget(synAck)
                                    .withReason(Reason.REPLY_NO_NEIGHBOUR)
                                    .sent(withUnresolvedMacs(synAck.withSource(VIP)));
                        })
                        .counting(Reason.REPLY_NO_NEIGHBOUR),
                Row.of(
                                "a reply into a tunnel is translated at ingress, because the tunnel header hides it at egress",
                                script -> {
                                    Packet syn = script.syn(TUNNELLED_CLIENT, VIP);
                                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                                    Packet synAck = script.synAck(TARGET, TUNNELLED_CLIENT);
                                    script.fromTarget(synAck)
                                            .rewritten(Reason.NOT_REDIRECTABLE, synAck.withSource(VIP));
                                })
                        .counting(Reason.NOT_REDIRECTABLE),
                Row.of("a reply that leaves by an unattached interface is translated at ingress", script -> {
                            Packet syn = script.syn(UNATTACHED_CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            Packet synAck =
                                    script.synAck(TARGET, UNATTACHED_CLIENT).withOptions(ROUTER_ALERT);
                            script.fromTarget(synAck).rewritten(Reason.IP_OPTIONS, synAck.withSource(VIP));
                        })
                        .in(Family.V4)
                        .counting(Reason.IP_OPTIONS),
                Row.of("a reply without a route passes unchanged, and is translated at egress", script -> {
                            Packet syn = script.syn(UNROUTED_CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            Packet synAck = script.synAck(TARGET, UNROUTED_CLIENT);
                            script.fromTarget(synAck).passed(Reason.REPLY_BY_STACK);
                        })
                        .counting(Reason.REPLY_BY_STACK),
                Row.of("a refusal that is translated at egress ends its flow only there", script -> {
                            Packet syn = script.syn(UNROUTED_CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            Packet refusal = script.tcp(TARGET, UNROUTED_CLIENT, RST | ACK);
                            script.fromTarget(refusal).passed(Reason.REPLY_BY_STACK);
                            script.injectAt(Hook.EGRESS, Side.SERVERS, refusal.frame())
                                    .counting(Count.HANDSHAKE_RESETS)
                                    .translated(refusal.withSource(VIP));
                            assertThat(script.halfOpen(UNROUTED_CLIENT, VIP, Transport.TCP))
                                    .isEmpty();
                        })
                        .counting(Reason.REPLY_BY_STACK),
                passedToStackRow(
                        "a tagged packet is translated and left to the VLAN device",
                        Reason.VLAN,
                        packet -> packet.tagged(7)),
                passedToStackRow(
                        "a packet with two VLAN tags is translated and left to the VLAN device",
                        Reason.VLAN,
                        packet -> packet.tagged(7, 8)),
                passedToStackRow(
                                "a packet with IP options is translated and left to the stack",
                                Reason.IP_OPTIONS,
                                packet -> packet.withOptions(ROUTER_ALERT))
                        .in(Family.V4),
                passedToStackRow(
                                "a packet with hop-by-hop options is translated and left to the stack",
                                Reason.IP_OPTIONS,
                                packet -> packet.withExtensions(padding(Packet.HOP_BY_HOP)))
                        .in(Family.V6),
                Row.of("other extension headers do not prevent forwarding", script -> {
                            script.handshake();
                            Packet.Extension finishedRoutingHeader =
                                    new Packet.Extension(Packet.ROUTING, new byte[] {4, 0, 0, 0, 0, 0});
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK)
                                    .withExtensions(
                                            padding(Packet.DESTINATION),
                                            finishedRoutingHeader,
                                            padding(Packet.DESTINATION)));
                            script.sendReply(
                                    script.tcp(TARGET, CLIENT, ACK).withExtensions(padding(Packet.DESTINATION)));
                        })
                        .in(Family.V6),
                Row.of("a client's packet whose TTL expires is translated, and the stack answers", script -> {
                            script.handshake();
                            for (int hops : new int[] {1, 0}) {
                                Packet data = script.tcp(CLIENT, VIP, ACK).withTtl(hops);
                                script.fromClient(data).rewritten(Reason.TTL_EXCEEDED, data.withDestination(TARGET));
                            }
                            Packet data = script.tcp(CLIENT, VIP, ACK).withTtl(2);
                            script.fromClient(data).sent(script.forwarded(data));
                        })
                        .counting(Reason.TTL_EXCEEDED),
                Row.of(
                                "a target's packet whose TTL expires is not translated, so that the ICMP error reaches the target",
                                script -> {
                                    script.handshake();
                                    Packet data =
                                            script.tcp(TARGET, CLIENT, ACK).withTtl(1);
                                    sendUntranslatedReply(script, data).passed(Reason.REPLY_TTL_EXCEEDED);
                                })
                        .counting(Reason.REPLY_TTL_EXCEEDED),
                Row.of("a client's packet above the path MTU is translated; the stack answers or fragments", script -> {
                            script.setTargets(LOW_MTU_TARGET);
                            script.handshake(CLIENT, VIP, LOW_MTU_TARGET);
                            Packet mtuSized = tcpOfSize(script, CLIENT, VIP, Side.LOW_MTU.mtu());
                            script.fromClient(mtuSized).sent(script.forwarded(mtuSized, LOW_MTU_TARGET));
                            Packet large = tcpOfSize(script, CLIENT, VIP, Side.LOW_MTU.mtu() + 1);
                            script.fromClient(large)
                                    .rewritten(Reason.MTU_EXCEEDED, large.withDestination(LOW_MTU_TARGET));
                        })
                        .counting(Reason.MTU_EXCEEDED),
                Row.of(
                                "a target's oversized packet that must not be fragmented is not translated, so that the ICMP error reaches the target",
                                script -> {
                                    script.handshake();
                                    Packet large = tcpOfSize(script, TARGET, CLIENT, Side.CLIENTS.mtu() + 1);
                                    sendUntranslatedReply(script, large).passed(Reason.REPLY_MTU_EXCEEDED);
                                })
                        .counting(Reason.REPLY_MTU_EXCEEDED),
                Row.of("a target's oversized packet is fragmented by the stack and translated at egress", script -> {
                            script.handshake();
                            Packet large = tcpOfSize(script, TARGET, CLIENT, Side.CLIENTS.mtu() + 1)
                                    .asFragment(new Packet.Fragment(0, false));
                            script.fromTarget(large).passed(Reason.REPLY_BY_STACK);
                        })
                        .in(Family.V4)
                        .counting(Reason.REPLY_BY_STACK),
                Row.of("a GSO packet may exceed the path MTU, but its segments may not", script -> {
                            script.setTargets(LOW_MTU_TARGET);
                            script.handshake(CLIENT, VIP, LOW_MTU_TARGET);
                            Packet large = tcpOfSize(script, CLIENT, VIP, 3000);
                            int maxSegmentBytes = Side.LOW_MTU.mtu() - (script.isV4() ? 40 : 60);
                            script.injectAt(Hook.INGRESS, Side.CLIENTS, large.frame(), maxSegmentBytes)
                                    .sent(script.forwarded(large, LOW_MTU_TARGET));
                            script.injectAt(Hook.INGRESS, Side.CLIENTS, large.frame(), maxSegmentBytes + 1)
                                    .rewritten(Reason.MTU_EXCEEDED, large.withDestination(LOW_MTU_TARGET));
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.MTU_EXCEEDED),
                Row.of(
                        "a next hop is looked up again after a second, or at once when the node reports a change",
                        script -> {
                            script.handshake();
                            Packet data = script.tcp(TARGET, CLIENT, ACK);
                            script.sendReply(data);
                            script.path().setNeighbour(CLIENT, Role.THIRD_TARGET.mac());
                            try {
                                script.sendReply(data);
                                script.advanceTime(1.1);
                                Packet moved = data.withSource(VIP).routed(Side.CLIENTS, Role.THIRD_TARGET);
                                script.fromTarget(data).sent(moved);
                                script.path().setNeighbour(CLIENT, CLIENT.mac());
                                script.fromTarget(data).sent(moved);
                                script.configure(setup -> setup);
                                script.sendReply(data);
                            } finally {
                                script.path().setNeighbour(CLIENT, CLIENT.mac());
                            }
                        }));
    }

    /**
     * Returns a test case in which the BPF programs cannot transmit to the target directly. The client sends the same
     * SYN twice. Both must be translated and then passed to the kernel's stack.
     */
    private static Row indirectTargetRow(String description, Role target, Reason reason) {
        return Row.of(description, script -> {
                    script.setTargets(target);
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(target, Count.SYNS).rewritten(reason, syn.withDestination(target));
                    script.fromClient(syn).rewritten(reason, syn.withDestination(target));
                })
                .counting(reason);
    }

    /** Returns the expected outgoing packet. Its MAC addresses are zero, because the kernel fills them in later. */
    private static Packet withUnresolvedMacs(Packet packet) {
        return packet.with(Mac.NONE, Mac.NONE).withTtl(packet.ttl() - 1);
    }

    /** Returns a test case for packets that Weir leaves to the kernel to forward. */
    private static Row passedToStackRow(String description, Reason reason, UnaryOperator<Packet> change) {
        return Row.of(description, script -> {
                    script.handshake();
                    Packet data = change.apply(script.tcp(CLIENT, VIP, ACK));
                    script.fromClient(data).rewritten(reason, data.withDestination(TARGET));
                    // Unlike the request, the reply must stay untranslated until egress. Translation sets its source to
                    // the VIP, and the kernel drops incoming packets that have a local source address.
                    script.fromTarget(change.apply(script.tcp(TARGET, CLIENT, ACK)))
                            .passed(Reason.REPLY_BY_STACK);
                    assertThat(script.flow(CLIENT, VIP, Transport.TCP)).isPresent();
                })
                .counting(reason, Reason.REPLY_BY_STACK);
    }

    /** Sends a packet from the target, and expects the data path to count it as a reply without applying NAT. */
    private static Step sendUntranslatedReply(PacketScript script, Packet packet) {
        return script.fromTarget(packet)
                .counting(Count.PACKETS_REPLY)
                .counting(TARGET, Count.BYTES_REPLY, packet.ipBytes().length);
    }

    /** A TCP packet of this size, including the IP header. */
    static Packet tcpOfSize(PacketScript script, Role from, Role to, int bytes) {
        int headerBytes = (script.isV4() ? 20 : 40) + 20;
        return Packet.between(
                script.family(),
                from,
                to,
                new Transport.Tcp(
                        from.port(),
                        to.port(),
                        ACK,
                        PacketScript.CLIENT_ISN + 1,
                        PacketScript.TARGET_ISN + 1,
                        new byte[0],
                        new byte[bytes - headerBytes]));
    }

    /** An extension header of 8 bytes with only padding (PadN). */
    static Packet.Extension padding(int type) {
        return new Packet.Extension(type, new byte[] {1, 4, 0, 0, 0, 0});
    }
}
