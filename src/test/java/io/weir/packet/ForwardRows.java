package io.weir.packet;

import static io.weir.packet.Role.ASIDE_CLIENT;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.LOOPBACK_TARGET;
import static io.weir.packet.Role.LOST_CLIENT;
import static io.weir.packet.Role.NARROW_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
import static io.weir.packet.Role.REFUSED_TARGET;
import static io.weir.packet.Role.SILENT_CLIENT;
import static io.weir.packet.Role.SILENT_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.TUNNELLED_CLIENT;
import static io.weir.packet.Role.TUNNELLED_TARGET;
import static io.weir.packet.Role.UNLINKED_TARGET;
import static io.weir.packet.Role.UNROUTED_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;
import java.util.function.UnaryOperator;

/** Test cases for sending packets, including packets that the data path cannot send by itself. */
final class ForwardRows {

    private static final byte[] ROUTER_ALERT = {(byte) 0x94, 4, 0, 0};

    private ForwardRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a reply goes to the client's router", story -> {
                    story.handshake(FAR_CLIENT, VIP, TARGET);
                    Packet data = story.tcp(TARGET, FAR_CLIENT, ACK);
                    story.target(data).sent(story.returned(data, VIP, FAR_CLIENT));
                }),
                toTarget(
                        "packets to an address of this host go to the kernel's stack", OWN_TARGET, Reason.LOCAL_TARGET),
                toTarget("packets to a loopback address go to the kernel's stack", LOOPBACK_TARGET, Reason.LOCAL_TARGET)
                        .in(Family.V4),
                Row.of("::1 is reached by the loopback interface", story -> {
                            story.weights(LOOPBACK_TARGET);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .counting(LOOPBACK_TARGET, Count.SYNS)
                                    .noting(Reason.LOCAL_TARGET)
                                    .sent(syn.toward(LOOPBACK_TARGET).with(Mac.NONE, syn.from()));
                        })
                        .in(Family.V6)
                        .counting(Reason.LOCAL_TARGET),
                toTarget("without a route the stack answers", UNROUTED_TARGET, Reason.NO_ROUTE),
                Row.of("the kernel resolves an unknown next hop and forwards the packet", story -> {
                            story.weights(SILENT_TARGET);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .counting(SILENT_TARGET, Count.SYNS)
                                    .noting(Reason.NO_NEIGHBOUR)
                                    .sent(byNeighbour(syn.toward(SILENT_TARGET)));
                            story.client(syn).noting(Reason.NO_NEIGHBOUR).sent(byNeighbour(syn.toward(SILENT_TARGET)));
                        })
                        .counting(Reason.NO_NEIGHBOUR),
                toTarget(
                        "a packet with an unreachable route goes to the stack, which reports the error",
                        REFUSED_TARGET,
                        Reason.NO_ROUTE),
                toTarget("a tunnel is left to the stack", TUNNELLED_TARGET, Reason.NOT_REDIRECTABLE),
                Row.of("an interface that does not accept XDP frames is reached through TC", story -> {
                    story.weights(UNLINKED_TARGET);
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(UNLINKED_TARGET, Count.SYNS).sent(story.forwarded(syn, UNLINKED_TARGET));
                    Packet synAck = story.synAck(UNLINKED_TARGET, CLIENT);
                    story.target(synAck).sent(story.returned(synAck));
                    Packet ack = story.tcp(CLIENT, VIP, ACK);
                    story.client(ack)
                            .counting(UNLINKED_TARGET, Count.HANDSHAKES)
                            .confirming(UNLINKED_TARGET)
                            .sent(story.forwarded(ack, UNLINKED_TARGET));
                }),
                Row.of("a packet from an interface that does not forward is left to the stack", story -> {
                            Packet syn = story.syn(CLIENT, VIP);
                            story.here(Side.QUIET, syn)
                                    .counting(Count.SYNS)
                                    .rewritten(Reason.FORWARDING_OFF, syn.toward(TARGET));
                        })
                        .counting(Reason.FORWARDING_OFF),
                Row.of("a packet from an interface that does not forward does not affect other packets", story -> {
                            Packet quiet = story.syn(CLIENT, VIP);
                            story.here(Side.QUIET, quiet)
                                    .counting(Count.SYNS)
                                    .rewritten(Reason.FORWARDING_OFF, quiet.toward(TARGET));
                            for (int port = 5000; port < 5010; port++) {
                                Packet syn = quiet.outOf(CLIENT.address(story.family()), port);
                                story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            }
                        })
                        .counting(Reason.FORWARDING_OFF),
                Row.of("the kernel resolves an unknown client MAC and forwards the reply", story -> {
                            Packet syn = story.syn(SILENT_CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            Packet synAck = story.synAck(TARGET, SILENT_CLIENT);
                            story.target(synAck)
                                    .noting(Reason.REPLY_NO_NEIGHBOUR)
                                    .sent(byNeighbour(synAck.outOf(VIP)));
                        })
                        .counting(Reason.REPLY_NO_NEIGHBOUR),
                Row.of(
                                "a reply into a tunnel is translated at ingress, because the tunnel header hides it at egress",
                                story -> {
                                    Packet syn = story.syn(TUNNELLED_CLIENT, VIP);
                                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                                    Packet synAck = story.synAck(TARGET, TUNNELLED_CLIENT);
                                    story.target(synAck).rewritten(Reason.NOT_REDIRECTABLE, synAck.outOf(VIP));
                                })
                        .counting(Reason.NOT_REDIRECTABLE),
                Row.of("a reply that leaves by an unattached interface is translated at ingress", story -> {
                            Packet syn = story.syn(ASIDE_CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            Packet synAck = story.synAck(TARGET, ASIDE_CLIENT).withOptions(ROUTER_ALERT);
                            story.target(synAck).rewritten(Reason.IP_OPTIONS, synAck.outOf(VIP));
                        })
                        .in(Family.V4)
                        .counting(Reason.IP_OPTIONS),
                Row.of("a reply without a route passes unchanged, and is translated at egress", story -> {
                            Packet syn = story.syn(LOST_CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            Packet synAck = story.synAck(TARGET, LOST_CLIENT);
                            story.target(synAck).passed(Reason.REPLY_BY_STACK);
                        })
                        .counting(Reason.REPLY_BY_STACK),
                obstructed(
                        "a tagged packet is translated and left to the VLAN device",
                        Reason.VLAN,
                        packet -> packet.tagged(7)),
                obstructed(
                        "a packet with two VLAN tags is translated and left to the VLAN device",
                        Reason.VLAN,
                        packet -> packet.tagged(7, 8)),
                obstructed(
                                "a packet with IP options is translated and left to the stack",
                                Reason.IP_OPTIONS,
                                packet -> packet.withOptions(ROUTER_ALERT))
                        .in(Family.V4),
                obstructed(
                                "a packet with hop-by-hop options is translated and left to the stack",
                                Reason.IP_OPTIONS,
                                packet -> packet.withExtensions(padding(Packet.HOP_BY_HOP)))
                        .in(Family.V6),
                Row.of("other extension headers do not prevent forwarding", story -> {
                            story.handshake();
                            Packet.Extension used = new Packet.Extension(Packet.ROUTING, new byte[] {4, 0, 0, 0, 0, 0});
                            story.asks(story.tcp(CLIENT, VIP, ACK)
                                    .withExtensions(padding(Packet.DESTINATION), used, padding(Packet.DESTINATION)));
                            story.answers(story.tcp(TARGET, CLIENT, ACK).withExtensions(padding(Packet.DESTINATION)));
                        })
                        .in(Family.V6),
                Row.of("a client's packet whose TTL expires is translated, and the stack answers", story -> {
                            story.handshake();
                            for (int hops : new int[] {1, 0}) {
                                Packet data = story.tcp(CLIENT, VIP, ACK).withHops(hops);
                                story.client(data).rewritten(Reason.TTL_EXCEEDED, data.toward(TARGET));
                            }
                            Packet data = story.tcp(CLIENT, VIP, ACK).withHops(2);
                            story.client(data).sent(story.forwarded(data));
                        })
                        .counting(Reason.TTL_EXCEEDED),
                Row.of(
                                "a target's packet whose TTL expires is not translated, so that the ICMP error reaches the target",
                                story -> {
                                    story.handshake();
                                    Packet data = story.tcp(TARGET, CLIENT, ACK).withHops(1);
                                    seenOnly(story, data).passed(Reason.REPLY_TTL_EXCEEDED);
                                })
                        .counting(Reason.REPLY_TTL_EXCEEDED),
                Row.of(
                                "a client's packet above the path MTU is translated; the stack answers or fragments",
                                story -> {
                                    story.weights(NARROW_TARGET);
                                    story.handshake(CLIENT, VIP, NARROW_TARGET);
                                    Packet fits = sized(story, CLIENT, VIP, Side.NARROW.mtu());
                                    story.client(fits).sent(story.forwarded(fits, NARROW_TARGET));
                                    Packet large = sized(story, CLIENT, VIP, Side.NARROW.mtu() + 1);
                                    story.client(large).rewritten(Reason.MTU_EXCEEDED, large.toward(NARROW_TARGET));
                                })
                        .counting(Reason.MTU_EXCEEDED),
                Row.of(
                                "a target's oversized packet that must not be fragmented is not translated, so that the ICMP error reaches the target",
                                story -> {
                                    story.handshake();
                                    Packet large = sized(story, TARGET, CLIENT, Side.CLIENTS.mtu() + 1);
                                    seenOnly(story, large).passed(Reason.REPLY_MTU_EXCEEDED);
                                })
                        .counting(Reason.REPLY_MTU_EXCEEDED),
                Row.of("a target's oversized packet is fragmented by the stack and translated at egress", story -> {
                            story.handshake();
                            Packet large = sized(story, TARGET, CLIENT, Side.CLIENTS.mtu() + 1)
                                    .as(new Packet.Piece(0, false));
                            story.target(large).passed(Reason.REPLY_BY_STACK);
                        })
                        .in(Family.V4)
                        .counting(Reason.REPLY_BY_STACK),
                Row.of("a GSO packet may exceed the path MTU, but its segments may not", story -> {
                            story.weights(NARROW_TARGET);
                            story.handshake(CLIENT, VIP, NARROW_TARGET);
                            Packet large = sized(story, CLIENT, VIP, 3000);
                            int most = Side.NARROW.mtu() - (story.v4() ? 40 : 60);
                            story.at(Hook.INGRESS, Side.CLIENTS, large.frame(), most)
                                    .sent(story.forwarded(large, NARROW_TARGET));
                            story.at(Hook.INGRESS, Side.CLIENTS, large.frame(), most + 1)
                                    .rewritten(Reason.MTU_EXCEEDED, large.toward(NARROW_TARGET));
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.MTU_EXCEEDED),
                Row.of(
                        "a next hop is looked up again after a second, or at once when the node reports a change",
                        story -> {
                            story.handshake();
                            Packet data = story.tcp(TARGET, CLIENT, ACK);
                            story.answers(data);
                            story.path().neighbour(CLIENT, Role.THIRD_TARGET.mac());
                            try {
                                story.answers(data);
                                story.later(1.1);
                                Packet moved = data.outOf(VIP).routed(Side.CLIENTS, Role.THIRD_TARGET);
                                story.target(data).sent(moved);
                                story.path().neighbour(CLIENT, CLIENT.mac());
                                story.target(data).sent(moved);
                                story.node(setup -> setup);
                                story.answers(data);
                            } finally {
                                story.path().neighbour(CLIENT, CLIENT.mac());
                            }
                        }));
    }

    /**
     * Returns a test case in which the BPF programs cannot transmit to the target directly. The client sends the same
     * SYN twice. Both must be translated and then passed to the kernel's stack.
     */
    private static Row toTarget(String sentence, Role target, Reason reason) {
        return Row.of(sentence, story -> {
                    story.weights(target);
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(target, Count.SYNS).rewritten(reason, syn.toward(target));
                    story.client(syn).rewritten(reason, syn.toward(target));
                })
                .counting(reason);
    }

    /** Returns the expected outgoing packet. Its MAC addresses are zero, because the kernel fills them in later. */
    private static Packet byNeighbour(Packet packet) {
        return packet.with(Mac.NONE, Mac.NONE).withHops(packet.hops() - 1);
    }

    /**
     * Returns a test case for packets that the data path must pass to the kernel's stack.
     *
     * <p>The data path must apply NAT to the client's packet before passing it on. It must pass the target's reply
     * unchanged. A translated reply would have the VIP as its source, and the kernel drops incoming packets whose
     * source is a local address.
     */
    private static Row obstructed(String sentence, Reason reason, UnaryOperator<Packet> change) {
        return Row.of(sentence, story -> {
                    story.handshake();
                    Packet data = change.apply(story.tcp(CLIENT, VIP, ACK));
                    story.client(data).rewritten(reason, data.toward(TARGET));
                    story.target(change.apply(story.tcp(TARGET, CLIENT, ACK))).passed(Reason.REPLY_BY_STACK);
                    assertThat(story.flow(CLIENT, VIP, Transport.TCP)).isPresent();
                })
                .counting(reason, Reason.REPLY_BY_STACK);
    }

    /** Sends a packet from the target, and expects the data path to count it as a reply without applying NAT. */
    private static Step seenOnly(Story story, Packet packet) {
        return story.target(packet)
                .counting(Count.PACKETS_REPLY)
                .counting(TARGET, Count.BYTES_REPLY, packet.network().length);
    }

    /** A TCP packet of this size, including the IP header. */
    static Packet sized(Story story, Role from, Role to, int bytes) {
        int headers = (story.v4() ? 20 : 40) + 20;
        return Packet.between(
                story.family(),
                from,
                to,
                new Transport.Tcp(
                        from.port(),
                        to.port(),
                        ACK,
                        Story.CLIENT_ISN + 1,
                        Story.TARGET_ISN + 1,
                        new byte[0],
                        new byte[bytes - headers]));
    }

    /** An extension header of 8 bytes with only padding (PadN). */
    static Packet.Extension padding(int type) {
        return new Packet.Extension(type, new byte[] {1, 4, 0, 0, 0, 0});
    }
}
