package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LINK_TARGET;
import static io.weir.packet.Role.NEAR_LINK_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for targets with link-local addresses, which cannot be found by a route lookup. */
final class LinkRows {

    private LinkRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a link-local target is reached by the interface of its zone", story -> {
                            for (Role target : List.of(LINK_TARGET, NEAR_LINK_TARGET)) {
                                story.path().tables().clear();
                                story.weights(target);
                                handshake(story, target);
                                Packet data = story.tcp(CLIENT, VIP, ACK);
                                story.client(data).noting(Reason.LINK_LOCAL).sent(toLink(data, target));
                                Packet answer = story.tcp(target, CLIENT, ACK);
                                story.target(answer).sent(story.returned(answer));
                            }
                        })
                        .in(Family.V6)
                        .counting(Reason.LINK_LOCAL),
                Row.of("a packet to a link-local target that would need the stack is dropped", story -> {
                            story.weights(LINK_TARGET);
                            handshake(story, LINK_TARGET);
                            Packet data = story.tcp(CLIENT, VIP, ACK);
                            Packet tagged = data.tagged(7);
                            counted(story.client(tagged), tagged).dropped(Reason.LINK_UNREACHABLE);
                            Packet extended = data.withExtensions(
                                    new Packet.Extension(Packet.HOP_BY_HOP, new byte[] {1, 4, 0, 0, 0, 0}));
                            counted(story.client(extended), extended).dropped(Reason.LINK_UNREACHABLE);
                            Packet fits = ForwardRows.sized(story, CLIENT, VIP, Side.NARROW.mtu());
                            story.client(fits).noting(Reason.LINK_LOCAL).sent(toLink(fits, LINK_TARGET));
                            Packet large = ForwardRows.sized(story, CLIENT, VIP, Side.NARROW.mtu() + 1);
                            counted(story.client(large), large).dropped(Reason.LINK_UNREACHABLE);
                            Packet last = data.withHops(1);
                            story.client(last).rewritten(Reason.TTL_EXCEEDED, last.toward(LINK_TARGET));
                        })
                        .in(Family.V6)
                        .counting(Reason.LINK_LOCAL, Reason.LINK_UNREACHABLE, Reason.TTL_EXCEEDED));
    }

    private static void handshake(Story story, Role target) {
        Packet syn = story.syn(CLIENT, VIP);
        story.client(syn).counting(target, Count.SYNS).noting(Reason.LINK_LOCAL).sent(toLink(syn, target));
        Packet synAck = story.synAck(target, CLIENT);
        story.target(synAck).sent(story.returned(synAck));
        Packet ack = story.tcp(CLIENT, VIP, ACK);
        story.client(ack)
                .counting(target, Count.HANDSHAKES)
                .confirming(target)
                .noting(Reason.LINK_LOCAL)
                .sent(toLink(ack, target));
    }

    /** Returns the expected outgoing packet. Its MAC addresses are zero, because the kernel fills them in later. */
    private static Packet toLink(Packet packet, Role target) {
        return packet.toward(target).with(Mac.NONE, Mac.NONE).withHops(packet.hops() - 1);
    }

    /** Expects the target's packet and byte counters to include the packet, even though the packet is dropped. */
    private static Step counted(Step step, Packet packet) {
        return step.counting(LINK_TARGET, Count.PACKETS_FORWARD)
                .counting(LINK_TARGET, Count.BYTES_FORWARD, packet.network().length);
    }
}
