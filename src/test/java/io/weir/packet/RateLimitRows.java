package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;

import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Optional;

/** Test cases for rate limits on new connections. */
final class RateLimitRows {

    private RateLimitRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a client can open its burst at once, and then connections at the configured rate", script -> {
                            script.configure(setup -> setup.withLimits(perSourceLimit(2, 3)));
                            for (int i = 0; i < 3; i++) {
                                assertAccepted(script, i);
                            }
                            script.fromClient(nthSyn(script, 3)).dropped(Reason.SOURCE_LIMITED);
                            script.advanceTime(0.4);
                            script.fromClient(nthSyn(script, 3)).dropped(Reason.SOURCE_LIMITED);
                            script.advanceTime(0.2);
                            assertAccepted(script, 3);
                            script.fromClient(nthSyn(script, 4)).dropped(Reason.SOURCE_LIMITED);
                        })
                        .counting(Reason.SOURCE_LIMITED),
                Row.of("an idle client accumulates no more than one burst", script -> {
                            script.configure(setup -> setup.withLimits(perSourceLimit(100, 2)));
                            assertAccepted(script, 0);
                            script.advanceTime(20);
                            assertAccepted(script, 1);
                            assertAccepted(script, 2);
                            script.fromClient(nthSyn(script, 3)).dropped(Reason.SOURCE_LIMITED);
                        })
                        .counting(Reason.SOURCE_LIMITED),
                Row.of("each client has its own limit", script -> {
                            script.configure(setup -> setup.withLimits(perSourceLimit(1, 1)));
                            assertAccepted(script, 0);
                            script.fromClient(nthSyn(script, 1)).dropped(Reason.SOURCE_LIMITED);
                            Packet other = script.syn(OTHER_CLIENT, VIP);
                            if (script.isV4()) {
                                script.fromClient(other).counting(Count.SYNS).sent(script.forwarded(other));
                            } else { // OTHER_CLIENT is in the same /64 as CLIENT, so the two share one limit
                                script.fromClient(other).dropped(Reason.SOURCE_LIMITED);
                            }
                            String otherAddress = script.isV4() ? "192.0.2.12" : "2001:db8:c:1::10";
                            Packet otherSourceSyn =
                                    script.syn(CLIENT, VIP).withSource(IpAddress.parse(otherAddress), 40000);
                            script.fromClient(otherSourceSyn)
                                    .counting(Count.SYNS)
                                    .sent(script.forwarded(otherSourceSyn));
                        })
                        .counting(Reason.SOURCE_LIMITED),
                Row.of("an existing connection is not counted again, and never refused", script -> {
                            script.configure(setup -> setup.withLimits(perSourceLimit(1, 1)));
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            script.sendRequest(syn);
                            script.sendReply(script.synAck(TARGET, CLIENT));
                            script.fromClient(nthSyn(script, 1)).dropped(Reason.SOURCE_LIMITED);
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sent(script.forwarded(ack));
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                        })
                        .counting(Reason.SOURCE_LIMITED),
                Row.of("a connection that began elsewhere is adopted despite the limits", script -> {
                            script.configure(setup -> setup.withLimits(perSourceLimit(1, 1)));
                            assertAccepted(script, 0);
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(data).withReason(Reason.PICKED_UP).sent(script.forwarded(data));
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("the first datagram of a UDP flow counts, those that follow do not", script -> {
                            script.configure(setup -> setup.withLimits(perSourceLimit(1, 1)));
                            script.establishUdp();
                            script.sendRequest(script.udp(CLIENT, VIP));
                            Packet other = script.udp(CLIENT, VIP).withSource(CLIENT.address(script.family()), 5000);
                            script.fromClient(other).dropped(Reason.SOURCE_LIMITED);
                        })
                        .counting(Reason.SOURCE_LIMITED),
                Row.of("a target's limit applies to all clients together", script -> {
                            script.configure(setup -> setup.withLimits(RateLimits.ofTargets(new Rate(1, 2))));
                            assertAccepted(script, 0);
                            Packet other = script.syn(OTHER_CLIENT, VIP);
                            script.fromClient(other).counting(Count.SYNS).sent(script.forwarded(other));
                            script.fromClient(nthSyn(script, 1)).dropped(Reason.TARGET_LIMITED);
                            script.setTargets(OTHER_TARGET);
                            Packet syn = nthSyn(script, 1);
                            script.fromClient(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                        })
                        .counting(Reason.TARGET_LIMITED),
                Row.of("a client over its limit does not use up the target's limit", script -> {
                            Rate onePerSecond = new Rate(1, 1);
                            script.configure(setup -> setup.withLimits(
                                    new RateLimits(Optional.of(onePerSecond), Optional.of(new Rate(1, 2)))));
                            assertAccepted(script, 0);
                            script.fromClient(nthSyn(script, 1)).dropped(Reason.SOURCE_LIMITED);
                            script.fromClient(nthSyn(script, 2)).dropped(Reason.SOURCE_LIMITED);
                            Packet other = script.syn(OTHER_CLIENT, VIP)
                                    .withSource(
                                            IpAddress.parse(script.isV4() ? "192.0.2.12" : "2001:db8:c:1::10"), 40000);
                            script.fromClient(other).counting(Count.SYNS).sent(script.forwarded(other));
                        })
                        .counting(Reason.SOURCE_LIMITED),
                Row.of("a changed limit starts with a full bucket, and a removed limit has no effect", script -> {
                            script.configure(setup -> setup.withLimits(perSourceLimit(1000, 1)));
                            assertAccepted(script, 0);
                            script.fromClient(nthSyn(script, 1)).dropped(Reason.SOURCE_LIMITED);
                            script.configure(setup -> setup.withLimits(perSourceLimit(1, 2)));
                            assertAccepted(script, 1);
                            assertAccepted(script, 2);
                            script.fromClient(nthSyn(script, 3)).dropped(Reason.SOURCE_LIMITED);
                            script.configure(setup -> setup.withLimits(RateLimits.NONE));
                            assertAccepted(script, 3);
                        })
                        .counting(Reason.SOURCE_LIMITED));
    }

    static RateLimits perSourceLimit(int perSecond, int burst) {
        return RateLimits.ofSources(new Rate(perSecond, burst));
    }

    /** A SYN from CLIENT to the VIP. Each value of {@code connection} gives a different source port. */
    private static Packet nthSyn(PacketScript script, int connection) {
        Family family = script.family();
        return script.syn(CLIENT, VIP).withSource(CLIENT.address(family), 5000 + connection);
    }

    private static void assertAccepted(PacketScript script, int connection) {
        Packet syn = nthSyn(script, connection);
        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
    }
}
