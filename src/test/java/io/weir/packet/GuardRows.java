package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.CLIENT_LINK_TARGET;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.LOOPBACK_TARGET;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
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
import java.util.function.Function;

/** Test cases for forged packets, and for packets that try to reach a target without using a listener. */
final class GuardRows {

    private static final int SSH_PORT = 22;
    private static final int GRE = 47;

    private GuardRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("an external packet with a loopback address is dropped", script -> {
                            Packet apiSyn = toPort(script.syn(CLIENT, LOOPBACK_TARGET), 8081);
                            script.fromClient(apiSyn).dropped(Reason.LOOPBACK);
                            script.fromClient(script.udp(CLIENT, LOOPBACK_TARGET))
                                    .dropped(Reason.LOOPBACK);
                            script.fromClient(ping(script, apiSyn)).dropped(Reason.LOOPBACK);
                            // A packet to a loopback address is dropped even if a wildcard listener uses its port.
                            script.fromClient(toPort(script.syn(CLIENT, LOOPBACK_TARGET), NON_VIP.port()))
                                    .dropped(Reason.LOOPBACK);
                            IpAddress loopback = IpAddress.parse(script.isV4() ? "127.8.7.6" : "::1");
                            script.fromClient(script.syn(CLIENT, LOCAL_TARGET).withSource(loopback, 5000))
                                    .dropped(Reason.LOOPBACK);
                        })
                        .counting(Reason.LOOPBACK),
                Row.of("VLAN tags that the kernel removes do not hide a loopback address", script -> {
                            Packet apiSyn = toPort(script.syn(CLIENT, LOOPBACK_TARGET), 8081);
                            script.fromClient(apiSyn.tagged(0)).dropped(Reason.LOOPBACK);
                            script.fromClient(apiSyn.tagged(0, 0)).dropped(Reason.LOOPBACK);
                            script.fromClient(apiSyn.tagged(0, 0, 0)).dropped(Reason.LOOPBACK);
                            script.fromClient(apiSyn.tagged(0, 0, 0, 0, 0)).dropped(Reason.LOOPBACK);
                            // With VLAN ID 7, the packet belongs to a VLAN interface, not to this interface.
                            script.fromClient(apiSyn.tagged(0, 7, 0)).passed(Reason.NOT_IP);
                        })
                        .counting(Reason.LOOPBACK, Reason.NOT_IP),
                Row.of("local traffic between loopback addresses passes", script -> {
                            Packet apiSyn = toPort(script.syn(LOOPBACK_TARGET, LOOPBACK_TARGET), 8081);
                            script.inject(Side.LOOPBACK, apiSyn).passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("clients reach other ports of a target by way of this host", script -> {
                            script.fromClient(toPort(script.syn(CLIENT, TARGET), SSH_PORT))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("clients can connect to protected targets only through a listener", script -> {
                            protectTargets(script);
                            Packet ssh = toPort(script.syn(CLIENT, TARGET), SSH_PORT);
                            script.fromClient(ssh).dropped(Reason.PROTECTED);
                            script.fromClient(script.syn(CLIENT, OTHER_TARGET)).dropped(Reason.PROTECTED);
                            script.fromClient(script.tcp(CLIENT, TARGET, SYN | FIN))
                                    .dropped(Reason.PROTECTED);
                            script.fromClient(script.tcp(CLIENT, TARGET, SYN | RST))
                                    .dropped(Reason.PROTECTED);
                            script.fromClient(script.udp(CLIENT, TARGET)).dropped(Reason.PROTECTED);
                            script.fromClient(ping(script, ssh)).dropped(Reason.PROTECTED);
                            script.fromClient(ssh.with(new Transport.Raw(GRE, new byte[30])))
                                    .withWrongChecksums()
                                    .dropped(Reason.PROTECTED);
                            script.handshake();
                        })
                        .counting(Reason.PROTECTED),
                Row.of("connections that a protected target has opened continue", script -> {
                            protectTargets(script);
                            script.fromClient(script.tcp(CLIENT, TARGET, SYN | ACK))
                                    .passed(Reason.NOT_SERVICE);
                            script.fromClient(script.tcp(CLIENT, TARGET, ACK)).passed(Reason.NOT_SERVICE);
                            Packet request = script.udp(TARGET, CLIENT);
                            Packet reply = script.udp(CLIENT, TARGET);
                            script.injectAt(Hook.EGRESS, Side.SERVERS, request.frame())
                                    .passed(Reason.NOT_SERVICE);
                            script.fromClient(reply).passed(Reason.NOT_SERVICE);
                            script.fromClient(toPort(reply, 53)).dropped(Reason.PROTECTED);
                            script.fromClient(script.udp(OTHER_CLIENT, TARGET)).dropped(Reason.PROTECTED);
                        })
                        .counting(Reason.PROTECTED, Reason.NOT_SERVICE),
                Row.of(
                                "a packet that leaves with a protected target's address does not open that target to the client",
                                script -> {
                                    protectTargets(script);
                                    script.injectAt(
                                                    Hook.EGRESS,
                                                    Side.CLIENTS,
                                                    script.udp(TARGET, CLIENT).frame())
                                            .passed(Reason.NOT_SERVICE);
                                    script.fromClient(script.udp(CLIENT, TARGET))
                                            .dropped(Reason.PROTECTED);
                                })
                        .counting(Reason.PROTECTED),
                Row.of("other hosts reach protected targets, and clients reach this host", script -> {
                            protectTargets(script);
                            script.inject(Side.LOW_MTU, toPort(script.syn(CLIENT, TARGET), SSH_PORT))
                                    .passed(Reason.NOT_SERVICE);
                            script.fromClient(toPort(script.syn(CLIENT, LOCAL_TARGET), SSH_PORT))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("targets reach each other also where they share the clients' interface", script -> {
                            protectTargets(script);
                            script.fromClient(toPort(script.syn(CLIENT_LINK_TARGET, TARGET), SSH_PORT))
                                    .passed(Reason.NOT_SERVICE);
                            // This packet is forged: it has a target's source address, but arrives on the clients'
                            // interface.
                            script.fromClient(toPort(script.syn(OTHER_TARGET, TARGET), SSH_PORT))
                                    .dropped(Reason.PROTECTED);
                        })
                        .in(Family.V4)
                        .counting(Reason.PROTECTED, Reason.NOT_SERVICE),
                takesOneTokenIfBucketIsFull(RateLimits::ofSources, Reason.SOURCE_LIMITED),
                takesOneTokenIfBucketIsFull(RateLimits::ofTargets, Reason.TARGET_LIMITED),
                Row.of("a limit that counts handshakes ignores forged SYNs and counts real handshakes", script -> {
                            Rate burstOfTwo = new Rate(1, 2, Rate.Count.HANDSHAKES);
                            script.configure(setup -> setup.withLimits(
                                    new RateLimits(Optional.of(burstOfTwo), Optional.of(new Rate(100, 100)))));
                            for (int port = 5000; port < 5008; port++) {
                                Packet forged =
                                        script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), port);
                                script.fromClient(forged).counting(Count.SYNS).sent(script.forwarded(forged));
                            }
                            script.handshake();
                            script.advanceTime(0);
                            handshake(script, 5000);
                            Packet ack = segmentFromPort(script, 5001, ACK);
                            sendSynAck(script, 5001);
                            script.fromClient(ack).dropped(Reason.SOURCE_LIMITED);
                            Packet syn = script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), 6000);
                            script.fromClient(syn).dropped(Reason.SOURCE_LIMITED);
                            Packet datagram = script.udp(CLIENT, VIP);
                            script.fromClient(datagram).sent(script.forwarded(datagram));
                            script.advanceTime(1.1);
                            script.fromClient(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sent(script.forwarded(ack));
                        })
                        .counting(Reason.SOURCE_LIMITED));
    }

    private static Row takesOneTokenIfBucketIsFull(Function<Rate, RateLimits> limits, Reason reason) {
        int burst = 40; // more connections than a hash bucket holds
        return Row.of("a full hash bucket does not lower the limit that is counted as " + reason, script -> {
                    script.configure(setup ->
                            setup.withBuckets(1).withLimits(limits.apply(new Rate(1, burst, Rate.Count.ATTEMPTS))));
                    for (int port = 5000; port < 5000 + burst; port++) {
                        Packet syn = script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), port);
                        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                        handshake(script, port);
                    }
                    script.fromClient(script.syn(CLIENT, VIP)).dropped(reason);
                })
                .counting(reason);
    }

    private static void protectTargets(PacketScript script) {
        script.configure(setup -> setup.withGuards(new Settings.Guards(true, Optional.empty())));
    }

    private static Packet toPort(Packet packet, int port) {
        return packet.withDestination(packet.destination(), port);
    }

    private static Packet ping(PacketScript script, Packet template) {
        return template.with(new Transport.Icmp(script.family(), script.isV4() ? 8 : 128, 0, 0, new byte[30]));
    }

    private static Packet segmentFromPort(PacketScript script, int port, int flags) {
        return script.tcp(CLIENT, VIP, flags).withSource(CLIENT.address(script.family()), port);
    }

    /** Sends the target's SYN-ACK to the given client port. */
    private static void sendSynAck(PacketScript script, int port) {
        Packet synAck = script.synAck(TARGET, CLIENT).withDestination(CLIENT.address(script.family()), port);
        script.expectSent(script.fromTarget(synAck), script.returned(synAck));
    }

    private static void handshake(PacketScript script, int port) {
        sendSynAck(script, port);
        Packet ack = segmentFromPort(script, port, ACK);
        script.fromClient(ack).counting(Count.HANDSHAKES).confirming(TARGET).sent(script.forwarded(ack));
    }
}
