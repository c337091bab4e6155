package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.CLIENT_LINK_TARGET;
import static io.weir.packet.Role.LINK_LOCAL_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for targets with link-local addresses, which cannot be found by a route lookup. */
final class LinkLocalRows {

    private LinkLocalRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a link-local target is reached by the interface of its zone", script -> {
                            for (Role target : List.of(LINK_LOCAL_TARGET, CLIENT_LINK_TARGET)) {
                                script.path().tables().clear();
                                script.setTargets(target);
                                handshake(script, target);
                                Packet data = script.tcp(CLIENT, VIP, ACK);
                                script.fromClient(data)
                                        .withReason(Reason.LINK_LOCAL)
                                        .sent(forwardedTo(data, target));
                                Packet reply = script.tcp(target, CLIENT, ACK);
                                script.fromTarget(reply).sent(script.returned(reply));
                            }
                        })
                        .in(Family.V6)
                        .counting(Reason.LINK_LOCAL),
                Row.of("a packet to a link-local target that would need the stack is dropped", script -> {
                            script.setTargets(LINK_LOCAL_TARGET);
                            handshake(script, LINK_LOCAL_TARGET);
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            Packet tagged = data.tagged(7);
                            expectCounted(script.fromClient(tagged), tagged).dropped(Reason.LINK_UNREACHABLE);
                            Packet extended = data.withExtensions(
                                    new Packet.Extension(Packet.HOP_BY_HOP, new byte[] {1, 4, 0, 0, 0, 0}));
                            expectCounted(script.fromClient(extended), extended).dropped(Reason.LINK_UNREACHABLE);
                            Packet mtuSized = ForwardRows.tcpOfSize(script, CLIENT, VIP, Side.LOW_MTU.mtu());
                            script.fromClient(mtuSized)
                                    .withReason(Reason.LINK_LOCAL)
                                    .sent(forwardedTo(mtuSized, LINK_LOCAL_TARGET));
                            Packet large = ForwardRows.tcpOfSize(script, CLIENT, VIP, Side.LOW_MTU.mtu() + 1);
                            expectCounted(script.fromClient(large), large).dropped(Reason.LINK_UNREACHABLE);
                            Packet expiring = data.withTtl(1);
                            script.fromClient(expiring)
                                    .rewritten(Reason.TTL_EXCEEDED, expiring.withDestination(LINK_LOCAL_TARGET));
                        })
                        .in(Family.V6)
                        .counting(Reason.LINK_LOCAL, Reason.LINK_UNREACHABLE, Reason.TTL_EXCEEDED));
    }

    private static void handshake(PacketScript script, Role target) {
        Packet syn = script.syn(CLIENT, VIP);
        script.fromClient(syn)
                .counting(target, Count.SYNS)
                .withReason(Reason.LINK_LOCAL)
                .sent(forwardedTo(syn, target));
        Packet synAck = script.synAck(target, CLIENT);
        script.fromTarget(synAck).sent(script.returned(synAck));
        Packet ack = script.tcp(CLIENT, VIP, ACK);
        script.fromClient(ack)
                .counting(target, Count.HANDSHAKES)
                .confirming(target)
                .withReason(Reason.LINK_LOCAL)
                .sent(forwardedTo(ack, target));
    }

    /** Returns the expected outgoing packet. Its MAC addresses are zero, because the kernel fills them in later. */
    private static Packet forwardedTo(Packet packet, Role target) {
        return packet.withDestination(target).with(Mac.NONE, Mac.NONE).withTtl(packet.ttl() - 1);
    }

    /** Expects the target's packet and byte counters to include the packet, even though the packet is dropped. */
    private static Step expectCounted(Step step, Packet packet) {
        return step.counting(LINK_LOCAL_TARGET, Count.PACKETS_FORWARD)
                .counting(LINK_LOCAL_TARGET, Count.BYTES_FORWARD, packet.ipBytes().length);
    }
}
