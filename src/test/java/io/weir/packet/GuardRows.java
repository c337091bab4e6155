package io.weir.packet;

import static io.weir.packet.Role.ANYWHERE;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOOPBACK_TARGET;
import static io.weir.packet.Role.NEAR_LINK_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;

import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Settings;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Optional;

/** Test cases for forged packets, and for packets that try to reach a target without using a listener. */
final class GuardRows {

    private static final int SSH = 22;
    private static final int GRE = 47;

    private GuardRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("an external packet with a loopback address is dropped", story -> {
                            Packet api = toPort(story.syn(CLIENT, LOOPBACK_TARGET), 8081);
                            story.client(api).dropped(Reason.LOOPBACK);
                            story.client(story.udp(CLIENT, LOOPBACK_TARGET)).dropped(Reason.LOOPBACK);
                            story.client(ping(story, api)).dropped(Reason.LOOPBACK);
                            // A packet to a loopback address is dropped even if a wildcard listener uses its port.
                            story.client(toPort(story.syn(CLIENT, LOOPBACK_TARGET), ANYWHERE.port()))
                                    .dropped(Reason.LOOPBACK);
                            IpAddress own = IpAddress.parse(story.v4() ? "127.8.7.6" : "::1");
                            story.client(story.syn(CLIENT, OWN_TARGET).outOf(own, 5000))
                                    .dropped(Reason.LOOPBACK);
                        })
                        .counting(Reason.LOOPBACK),
                Row.of("VLAN tags that the kernel removes do not hide a loopback address", story -> {
                            Packet api = toPort(story.syn(CLIENT, LOOPBACK_TARGET), 8081);
                            story.client(api.tagged(0)).dropped(Reason.LOOPBACK);
                            story.client(api.tagged(0, 0)).dropped(Reason.LOOPBACK);
                            story.client(api.tagged(0, 0, 0)).dropped(Reason.LOOPBACK);
                            story.client(api.tagged(0, 0, 0, 0, 0)).dropped(Reason.LOOPBACK);
                            // With VLAN ID 7, the packet belongs to a VLAN interface, not to this interface.
                            story.client(api.tagged(0, 7, 0)).passed(Reason.NOT_IP);
                        })
                        .counting(Reason.LOOPBACK, Reason.NOT_IP),
                Row.of("local traffic between loopback addresses passes", story -> {
                            Packet api = toPort(story.syn(LOOPBACK_TARGET, LOOPBACK_TARGET), 8081);
                            story.here(Side.LOOPBACK, api).passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("clients reach other ports of a target by way of this host", story -> {
                            story.client(toPort(story.syn(CLIENT, TARGET), SSH)).passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("clients can connect to protected targets only through a listener", story -> {
                            protect(story);
                            Packet ssh = toPort(story.syn(CLIENT, TARGET), SSH);
                            story.client(ssh).dropped(Reason.PROTECTED);
                            story.client(story.syn(CLIENT, OTHER_TARGET)).dropped(Reason.PROTECTED);
                            story.client(story.tcp(CLIENT, TARGET, SYN | FIN)).dropped(Reason.PROTECTED);
                            story.client(story.tcp(CLIENT, TARGET, SYN | RST)).dropped(Reason.PROTECTED);
                            story.client(story.udp(CLIENT, TARGET)).dropped(Reason.PROTECTED);
                            story.client(ping(story, ssh)).dropped(Reason.PROTECTED);
                            story.client(ssh.with(new Transport.Raw(GRE, new byte[30])))
                                    .withWrongChecksums()
                                    .dropped(Reason.PROTECTED);
                            story.handshake();
                        })
                        .counting(Reason.PROTECTED),
                Row.of("connections that a protected target has opened continue", story -> {
                            protect(story);
                            story.client(story.tcp(CLIENT, TARGET, SYN | ACK)).passed(Reason.NOT_SERVICE);
                            story.client(story.tcp(CLIENT, TARGET, ACK)).passed(Reason.NOT_SERVICE);
                            Packet question = story.udp(TARGET, CLIENT);
                            Packet answer = story.udp(CLIENT, TARGET);
                            story.at(Hook.EGRESS, Side.SERVERS, question.frame())
                                    .passed(Reason.NOT_SERVICE);
                            story.client(answer).passed(Reason.NOT_SERVICE);
                            story.client(toPort(answer, 53)).dropped(Reason.PROTECTED);
                            story.client(story.udp(OTHER_CLIENT, TARGET)).dropped(Reason.PROTECTED);
                        })
                        .counting(Reason.PROTECTED, Reason.NOT_SERVICE),
                Row.of(
                                "a packet that leaves with a protected target's address does not open that target to the client",
                                story -> {
                                    protect(story);
                                    story.at(
                                                    Hook.EGRESS,
                                                    Side.CLIENTS,
                                                    story.udp(TARGET, CLIENT).frame())
                                            .passed(Reason.NOT_SERVICE);
                                    story.client(story.udp(CLIENT, TARGET)).dropped(Reason.PROTECTED);
                                })
                        .counting(Reason.PROTECTED),
                Row.of("other hosts reach protected targets, and clients reach this host", story -> {
                            protect(story);
                            story.here(Side.NARROW, toPort(story.syn(CLIENT, TARGET), SSH))
                                    .passed(Reason.NOT_SERVICE);
                            story.client(toPort(story.syn(CLIENT, OWN_TARGET), SSH))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("targets reach each other also where they share the clients' interface", story -> {
                            protect(story);
                            story.client(toPort(story.syn(NEAR_LINK_TARGET, TARGET), SSH))
                                    .passed(Reason.NOT_SERVICE);
                            // This packet is forged: it has a target's source address, but arrives on the clients'
                            // interface.
                            story.client(toPort(story.syn(OTHER_TARGET, TARGET), SSH))
                                    .dropped(Reason.PROTECTED);
                        })
                        .in(Family.V4)
                        .counting(Reason.PROTECTED, Reason.NOT_SERVICE),
                Row.of("a limit that counts handshakes ignores forged SYNs and counts real handshakes", story -> {
                            Rate two = new Rate(1, 2, Rate.Count.HANDSHAKES);
                            story.node(setup -> setup.withLimits(
                                    new RateLimits(Optional.of(two), Optional.of(new Rate(100, 100)))));
                            for (int port = 5000; port < 5008; port++) {
                                Packet forged = story.syn(CLIENT, VIP).outOf(CLIENT.address(story.family()), port);
                                story.client(forged).counting(Count.SYNS).sent(story.forwarded(forged));
                            }
                            story.handshake();
                            story.later(0);
                            handshake(story, 5000);
                            Packet ack = from(story, 5001, ACK);
                            answered(story, 5001);
                            story.client(ack).dropped(Reason.SOURCE_LIMITED);
                            Packet syn = story.syn(CLIENT, VIP).outOf(CLIENT.address(story.family()), 6000);
                            story.client(syn).dropped(Reason.SOURCE_LIMITED);
                            Packet datagram = story.udp(CLIENT, VIP);
                            story.client(datagram).sent(story.forwarded(datagram));
                            story.later(1.1);
                            story.client(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sent(story.forwarded(ack));
                        })
                        .counting(Reason.SOURCE_LIMITED));
    }

    private static void protect(Story story) {
        story.node(setup -> setup.withGuards(new Settings.Guards(true, Optional.empty())));
    }

    private static Packet toPort(Packet packet, int port) {
        return packet.toward(packet.destination(), port);
    }

    private static Packet ping(Story story, Packet like) {
        return like.with(new Transport.Icmp(story.family(), story.v4() ? 8 : 128, 0, 0, new byte[30]));
    }

    private static Packet from(Story story, int port, int flags) {
        return story.tcp(CLIENT, VIP, flags).outOf(CLIENT.address(story.family()), port);
    }

    /** Sends the target's SYN-ACK to the given client port. */
    private static void answered(Story story, int port) {
        Packet synAck = story.synAck(TARGET, CLIENT).toward(CLIENT.address(story.family()), port);
        story.leaves(story.target(synAck), story.returned(synAck));
    }

    private static void handshake(Story story, int port) {
        answered(story, port);
        Packet ack = from(story, port, ACK);
        story.client(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(story.forwarded(ack));
    }
}
