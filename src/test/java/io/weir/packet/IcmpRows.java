package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.Arrays;
import java.util.List;

/**
 * Test cases for ICMP errors. The data path matches an error to a flow by the packet that it quotes, and translates
 * both the error and the quoted packet.
 */
final class IcmpRows {

    private static final int NEXT_HOP_MTU = 1280;

    private IcmpRows() {}

    static List<Row> all() {
        return List.of(
                Row.of(
                                "a router's error about a packet to a target reaches the client with the original quote",
                                script -> {
                                    script.handshake();
                                    Packet data = script.tcp(CLIENT, VIP, ACK);
                                    assertErrorReachesClient(
                                            script,
                                            SERVER_ROUTER,
                                            data.withDestination(TARGET),
                                            data,
                                            Integer.MAX_VALUE);
                                })
                        .atAllHooks(),
                Row.of("a target's own error comes from the VIP", script -> {
                            script.handshake();
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            assertErrorReachesClient(
                                    script, TARGET, data.withDestination(TARGET), data, Integer.MAX_VALUE);
                        })
                        .atAllHooks(),
                Row.of("an error about a packet to a client reaches the target with the original quote", script -> {
                    script.handshake();
                    Packet data = script.tcp(TARGET, CLIENT, ACK);
                    assertErrorReachesTarget(script, ROUTER, data.withSource(VIP), data, Integer.MAX_VALUE);
                }),
                Row.of("a client's own error reaches the target", script -> {
                    script.handshake();
                    Packet data = script.tcp(TARGET, CLIENT, ACK);
                    assertErrorReachesTarget(script, CLIENT, data.withSource(VIP), data, Integer.MAX_VALUE);
                }),
                Row.of("a quote that ends before the checksum is translated as far as it goes", script -> {
                            script.handshake();
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            assertErrorReachesClient(script, SERVER_ROUTER, data.withDestination(TARGET), data, 8);
                        })
                        .atAllHooks(),
                Row.of("an error about a SYN is translated from the half-open table, both ways", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            assertErrorReachesClient(
                                    script, SERVER_ROUTER, syn.withDestination(TARGET), syn, Integer.MAX_VALUE);
                            if (script.hook() != Hook.EGRESS) {
                                Packet synAck = script.synAck(TARGET, CLIENT);
                                assertErrorReachesTarget(
                                        script, ROUTER, synAck.withSource(VIP), synAck, Integer.MAX_VALUE);
                            }
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.SYN_SENT);
                        })
                        .atAllHooks(),
                Row.of("errors about datagrams are translated, with and without a checksum", script -> {
                            Packet datagram = script.udp(CLIENT, VIP, 40);
                            script.sendRequest(datagram);
                            assertErrorReachesClient(
                                    script, TARGET, datagram.withDestination(TARGET), datagram, Integer.MAX_VALUE);
                            if (script.isV4()) {
                                Transport.Udp udp = (Transport.Udp) datagram.transport();
                                Packet noChecksum = datagram.with(
                                        new Transport.Udp(udp.sourcePort(), udp.destinationPort(), false, udp.data()));
                                assertErrorReachesClient(
                                        script,
                                        TARGET,
                                        noChecksum.withDestination(TARGET),
                                        noChecksum,
                                        Integer.MAX_VALUE);
                            }
                        })
                        .atAllHooks(),
                Row.of("an error changes nothing about its flow", script -> {
                    script.handshake();
                    script.advanceTime(2);
                    script.sendReply(script.tcp(TARGET, CLIENT, RST));
                    script.advanceTime(5);
                    Packet data = script.tcp(CLIENT, VIP, ACK);
                    assertErrorReachesClient(
                            script, SERVER_ROUTER, data.withDestination(TARGET), data, Integer.MAX_VALUE);
                    assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().state())
                            .isEqualTo(State.CLOSING);
                    assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().idleSeconds())
                            .isEqualTo(5);
                }),
                Row.of("padding after the quote does not affect the translation of an error", script -> {
                    script.handshake();
                    Packet data = script.tcp(CLIENT, VIP, ACK);
                    Packet error = error(script, SERVER_ROUTER, CLIENT, data.withDestination(TARGET), 8);
                    Packet expected = error(script, SERVER_ROUTER, CLIENT, data, 8);
                    byte[] frame = Arrays.copyOf(error.frame(), error.frame().length + 20);
                    byte[] expectedFrame =
                            Arrays.copyOf(expected.routed(Side.CLIENTS, CLIENT).frame(), frame.length);
                    DataPath.Outcome outcome = script.path().run(script.hook(), Side.SERVERS, frame);
                    assertThat(outcome.frame()).isEqualTo(expectedFrame);
                }),
                Row.of("an error does not refresh a half-open flow", script -> {
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    script.advanceTime(5);
                    assertErrorReachesClient(
                            script, SERVER_ROUTER, syn.withDestination(TARGET), syn, Integer.MAX_VALUE);
                    Packet synAck = script.synAck(TARGET, CLIENT);
                    assertErrorReachesTarget(script, ROUTER, synAck.withSource(VIP), synAck, Integer.MAX_VALUE);
                    assertThat(script.halfOpen(CLIENT, VIP, TCP).orElseThrow().idleSeconds())
                            .isEqualTo(5);
                }),
                Row.of("an error about a flow that a SYN replaced matches no flow", script -> {
                    script.handshake();
                    script.advanceTime(2);
                    script.sendReply(script.tcp(TARGET, CLIENT, RST));
                    script.setTargets(OTHER_TARGET);
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn)
                            .ending(TARGET)
                            .counting(OTHER_TARGET, Count.SYNS)
                            .sent(script.forwarded(syn, OTHER_TARGET));
                    // The client has reconnected, and now uses OTHER_TARGET. So an ICMP error about the new SYN-ACK
                    // must be forwarded to OTHER_TARGET.
                    Packet synAck = script.synAck(OTHER_TARGET, CLIENT);
                    Packet error = error(script, ROUTER, VIP, synAck.withSource(VIP), Integer.MAX_VALUE);
                    script.fromClient(error)
                            .sent(error(script, ROUTER, OTHER_TARGET, synAck, Integer.MAX_VALUE)
                                    .routed(Side.SERVERS, OTHER_TARGET));
                }),
                Row.of("a quote with extension headers is matched by its transport header", script -> {
                            script.handshake();
                            Packet data = script.tcp(CLIENT, VIP, ACK)
                                    .withExtensions(
                                            ForwardRows.padding(Packet.HOP_BY_HOP),
                                            ForwardRows.padding(Packet.DESTINATION));
                            assertErrorReachesClient(
                                    script, SERVER_ROUTER, data.withDestination(TARGET), data, Integer.MAX_VALUE);
                            script.sendRequest(script.udp(CLIENT, VIP));
                            Packet datagram = script.udp(CLIENT, VIP, 1400);
                            Packet sent = datagram.withDestination(TARGET)
                                    .fragments(600)
                                    .getFirst();
                            assertErrorReachesClient(
                                    script,
                                    SERVER_ROUTER,
                                    sent,
                                    datagram.fragments(600).getFirst(),
                                    60);
                        })
                        .in(Family.V6)
                        .atAllHooks(),
                Row.of("an error that quotes a later fragment behind a fragment header passes", script -> {
                            script.handshake();
                            Packet fragment = script.udp(CLIENT, TARGET, 1400)
                                    .fragments(600)
                                    .getLast();
                            script.inject(Side.SERVERS, error(script, SERVER_ROUTER, CLIENT, fragment, 60))
                                    .passed(Reason.ICMP_UNMATCHED);
                        })
                        .in(Family.V6)
                        .atAllHooks()
                        .counting(Reason.ICMP_UNMATCHED),
                Row.of("an error about an unknown flow passes", script -> {
                            Packet unknownFlow = script.tcp(OTHER_CLIENT, TARGET, ACK);
                            script.inject(Side.SERVERS, error(script, SERVER_ROUTER, OTHER_CLIENT, unknownFlow, 100))
                                    .passed(Reason.ICMP_UNMATCHED);
                            Packet otherPort = script.tcp(OTHER_CLIENT, TARGET, ACK)
                                    .withDestination(TARGET.address(script.family()), 22);
                            script.inject(Side.SERVERS, error(script, SERVER_ROUTER, OTHER_CLIENT, otherPort, 100))
                                    .passed(Reason.ICMP_UNMATCHED);
                            Packet ping = unknownFlow.with(
                                    new Transport.Icmp(script.family(), script.isV4() ? 8 : 128, 0, 0, new byte[20]));
                            script.inject(Side.SERVERS, error(script, SERVER_ROUTER, OTHER_CLIENT, ping, 100))
                                    .passed(Reason.ICMP_UNMATCHED);
                        })
                        .atAllHooks()
                        .counting(Reason.ICMP_UNMATCHED),
                Row.of("an error not addressed to the quoted packet's sender passes", script -> {
                            script.handshake();
                            Packet data = script.tcp(CLIENT, TARGET, ACK);
                            script.inject(Side.SERVERS, error(script, SERVER_ROUTER, OTHER_CLIENT, data, 100))
                                    .passed(Reason.ICMP_UNMATCHED);
                        })
                        .atAllHooks()
                        .counting(Reason.ICMP_UNMATCHED),
                Row.of("at egress an error to a target is not translated", script -> {
                            script.handshake();
                            Packet data = script.tcp(TARGET, CLIENT, ACK).withSource(VIP);
                            script.inject(Side.SERVERS, error(script, ROUTER, VIP, data, 100))
                                    .passed(Reason.ICMP_UNMATCHED);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.ICMP_UNMATCHED),
                Row.of("an error that quotes a later fragment passes", script -> {
                            script.handshake();
                            Packet fragment = script.tcp(CLIENT, TARGET, ACK).asFragment(new Packet.Fragment(8, false));
                            script.inject(Side.SERVERS, error(script, SERVER_ROUTER, CLIENT, fragment, 100))
                                    .passed(Reason.ICMP_UNMATCHED);
                        })
                        .in(Family.V4)
                        .atAllHooks()
                        .counting(Reason.ICMP_UNMATCHED),
                Row.of("an error that quotes too little passes", script -> {
                            script.handshake();
                            Packet data = script.tcp(CLIENT, TARGET, ACK);
                            for (int bytes : new int[] {7, 0, -10}) {
                                script.inject(Side.SERVERS, error(script, SERVER_ROUTER, CLIENT, data, bytes))
                                        .passed(Reason.TRUNCATED);
                            }
                        })
                        .atAllHooks()
                        .counting(Reason.TRUNCATED),
                Row.of(
                                "an error for a client that only the stack can reach is left alone, and translated at egress",
                                script -> {
                                    script.handshake();
                                    Packet data = script.tcp(CLIENT, VIP, ACK);
                                    Packet error = error(
                                                    script, SERVER_ROUTER, CLIENT, data.withDestination(TARGET), 100)
                                            .tagged(7);
                                    script.fromTarget(error).passed(Reason.REPLY_BY_STACK);
                                })
                        .counting(Reason.REPLY_BY_STACK));
    }

    /**
     * Checks that Weir reverses NAT inside an ICMP error for the client.
     *
     * @param translated the client's packet after NAT, which the incoming error quotes
     * @param original the same packet before NAT, which the forwarded error must quote
     */
    static void assertErrorReachesClient(
            PacketScript script, Role sender, Packet translated, Packet original, int quotedBytes) {
        Packet error = error(script, sender, CLIENT, translated, quotedBytes);
        Packet expected = error(script, sender, CLIENT, original, quotedBytes);
        if (sender == TARGET) {
            expected = expected.withSource(VIP);
        }
        script.expectSent(
                script.fromTarget(error),
                script.hook() == Hook.EGRESS ? expected : expected.routed(Side.CLIENTS, CLIENT));
    }

    /**
     * Checks that Weir reverses NAT inside an ICMP error for the target.
     *
     * @param translated the target's reply after NAT, which the incoming error quotes
     * @param original the same reply before NAT, which the forwarded error must quote
     */
    static void assertErrorReachesTarget(
            PacketScript script, Role sender, Packet translated, Packet original, int quotedBytes) {
        Packet expected = error(script, sender, TARGET, original, quotedBytes).routed(Side.SERVERS, TARGET);
        script.fromClient(error(script, sender, VIP, translated, quotedBytes))
                .sent(expected.with(TARGET.mac(), Side.SERVERS.mac()));
    }

    /**
     * Builds an ICMP "fragmentation needed" or ICMPv6 "packet too big" error.
     *
     * @param quotedBytes the number of bytes after the IP header that the error quotes
     */
    static Packet error(PacketScript script, Role sender, Role to, Packet original, int quotedBytes) {
        byte[] ipPacket = original.ipBytes();
        int headerBytes = script.isV4() ? 20 : 40;
        byte[] quote = quotedBytes > ipPacket.length ? ipPacket : Arrays.copyOf(ipPacket, headerBytes + quotedBytes);
        return Packet.between(
                script.family(),
                sender,
                to,
                new Transport.Icmp(script.family(), script.isV4() ? 3 : 2, script.isV4() ? 4 : 0, NEXT_HOP_MTU, quote));
    }

    static Packet portUnreachable(Role from, Role to, Packet quoted) {
        boolean v4 = quoted.family() == Family.V4;
        return Packet.between(
                quoted.family(),
                from,
                to,
                new Transport.Icmp(quoted.family(), v4 ? 3 : 1, v4 ? 3 : 4, 0, quoted.ipBytes()));
    }
}
