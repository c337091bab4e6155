package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.PORTLESS_TARGET;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.flow.FlowRecord;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Optional;

/**
 * Test cases for a listener on ports 10000 to 10100 of OTHER_VIP. The listener's target, PORTLESS_TARGET, is configured
 * without a port, so each packet keeps its destination port.
 */
final class RangeRows {

    private static final int FIRST_PORT = 10000;
    private static final int LAST_PORT = 10100;

    private RangeRows() {}

    static List<Row> all() {
        return List.of(
                Row.of(
                                "each port of a range maps to the same port of a target without a port, in both directions",
                                script -> {
                                    range(script, PORTLESS_TARGET);
                                    for (int port : new int[] {FIRST_PORT, 10007, LAST_PORT}) {
                                        handshake(script, port);
                                        Packet fin = toPort(port, script.tcp(CLIENT, OTHER_VIP, ACK | FIN));
                                        script.fromClient(fin).sent(forwarded(script, fin, port));
                                    }
                                })
                        .atAllHooks(),
                Row.of("ports next to a range do not match its listener", script -> {
                            range(script, PORTLESS_TARGET);
                            script.fromClient(toPort(FIRST_PORT - 1, script.syn(CLIENT, OTHER_VIP)))
                                    .passed(Reason.NOT_SERVICE);
                            script.fromClient(toPort(LAST_PORT + 1, script.syn(CLIENT, OTHER_VIP)))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.NOT_SERVICE),
                Row.of("all ports of a range map to the fixed port of a target", script -> {
                    range(script, TARGET);
                    Packet first = toPort(FIRST_PORT, script.syn(CLIENT, OTHER_VIP));
                    script.fromClient(first).counting(Count.SYNS).sent(script.forwarded(first));
                    Packet last = toPort(LAST_PORT, script.syn(OTHER_CLIENT, OTHER_VIP));
                    script.fromClient(last).counting(Count.SYNS).sent(script.forwarded(last));
                    Packet reply = script.synAck(TARGET, OTHER_CLIENT);
                    script.fromTarget(reply)
                            .sent(reply.withSource(OTHER_VIP.address(script.family()), LAST_PORT)
                                    .routed(Side.CLIENTS, OTHER_CLIENT));
                }),
                Row.of("datagrams from one client port to two ports of a range form separate flows", script -> {
                            range(script, PORTLESS_TARGET);
                            Packet first = toPort(FIRST_PORT, script.udp(CLIENT, OTHER_VIP));
                            Packet second = toPort(FIRST_PORT + 1, script.udp(CLIENT, OTHER_VIP));
                            script.fromClient(first).sent(forwarded(script, first, FIRST_PORT));
                            script.fromClient(second).sent(forwarded(script, second, FIRST_PORT + 1));
                            expectReply(script, script.udp(PORTLESS_TARGET, CLIENT), FIRST_PORT + 1);
                            expectReply(script, script.udp(PORTLESS_TARGET, CLIENT), FIRST_PORT);
                            script.fromClient(second)
                                    .confirming(PORTLESS_TARGET, Setup.OTHER_PROXY)
                                    .sent(forwarded(script, second, FIRST_PORT + 1));
                            script.fromClient(first)
                                    .confirming(PORTLESS_TARGET, Setup.OTHER_PROXY)
                                    .sent(forwarded(script, first, FIRST_PORT));
                            expectReply(script, script.udp(PORTLESS_TARGET, CLIENT), FIRST_PORT + 1);
                            expectReply(script, script.udp(PORTLESS_TARGET, CLIENT), FIRST_PORT);
                        })
                        .atAllHooks(),
                Row.of("only 16 flows from one client port to the ports of a range are confirmed", script -> {
                            range(script, PORTLESS_TARGET);
                            for (int port = FIRST_PORT; port < FIRST_PORT + 20; port++) {
                                Packet datagram = toPort(port, script.udp(CLIENT, OTHER_VIP));
                                script.fromClient(datagram).sent(forwarded(script, datagram, port));
                            }
                            script.advanceTime(1.1);
                            for (int port = FIRST_PORT; port < FIRST_PORT + 20; port++) {
                                Packet datagram = toPort(port, script.udp(CLIENT, OTHER_VIP));
                                Step step = script.fromClient(datagram);
                                (port < FIRST_PORT + 16
                                                ? step.confirming(PORTLESS_TARGET, Setup.OTHER_PROXY)
                                                : step.withReason(Reason.TABLE_FULL))
                                        .sent(forwarded(script, datagram, port));
                            }
                        })
                        .in(Family.V4)
                        .counting(Reason.TABLE_FULL),
                Row.of("two VIPs with the same range are distinguished", script -> {
                    range(script, PORTLESS_TARGET);
                    script.configure(setup -> setup.with(range(script, VIP, Setup.PROXY, Setup.GROUP))
                            .withTargets(Setup.GROUP, PORTLESS_TARGET, OTHER_TARGET));
                    Packet first = toPort(FIRST_PORT, script.udp(CLIENT, OTHER_VIP));
                    script.fromClient(first).sent(forwarded(script, first, FIRST_PORT));
                    Packet samePort = toPort(FIRST_PORT, script.udp(CLIENT, VIP));
                    script.fromClient(samePort).sent(script.forwarded(samePort, OTHER_TARGET));
                    Packet otherPort = toPort(FIRST_PORT + 1, script.udp(CLIENT, VIP));
                    script.setTargets(PORTLESS_TARGET);
                    script.fromClient(otherPort).sent(forwarded(script, otherPort, FIRST_PORT + 1));
                }),
                Row.of("a listener on one port has priority over a range that contains the port", script -> {
                    range(script, PORTLESS_TARGET);
                    script.configure(setup -> setup.with(new Listener(
                            Optional.of(OTHER_VIP.address(script.family())),
                            Side.CLIENTS,
                            FIRST_PORT + 5,
                            Setup.tcpAndUdp(),
                            Setup.PROXY,
                            Setup.GROUP,
                            false,
                            true)));
                    Packet toSinglePort = toPort(FIRST_PORT + 5, script.syn(CLIENT, OTHER_VIP));
                    script.fromClient(toSinglePort).counting(Count.SYNS).sent(script.forwarded(toSinglePort));
                    Packet toNextPort = toPort(FIRST_PORT + 6, script.syn(CLIENT, OTHER_VIP));
                    script.fromClient(toNextPort)
                            .counting(PORTLESS_TARGET, Count.SYNS)
                            .sent(forwarded(script, toNextPort, FIRST_PORT + 6));
                }),
                Row.of("a VIP's range has priority over an interface listener", script -> {
                    range(script, PORTLESS_TARGET);
                    script.configure(setup -> setup.with(new Listener(
                            Optional.empty(),
                            Side.CLIENTS,
                            FIRST_PORT + 5,
                            Setup.tcpAndUdp(),
                            Setup.PROXY,
                            Setup.GROUP,
                            false,
                            false)));
                    Packet toVip = toPort(FIRST_PORT + 5, script.syn(CLIENT, OTHER_VIP));
                    script.fromClient(toVip)
                            .counting(PORTLESS_TARGET, Count.SYNS)
                            .sent(forwarded(script, toVip, FIRST_PORT + 5));
                    Packet toWildcard = toPort(FIRST_PORT + 5, script.syn(CLIENT, NON_VIP));
                    script.fromClient(toWildcard).counting(Count.SYNS).sent(script.forwarded(toWildcard));
                }),
                Row.of("an interface listens on a range, too", script -> {
                    script.configure(setup -> setup.with(new Listener(
                                            Optional.empty(),
                                            Side.CLIENTS,
                                            FIRST_PORT,
                                            Setup.tcpAndUdp(),
                                            Setup.OTHER_PROXY,
                                            Setup.OTHER_GROUP,
                                            false,
                                            false)
                                    .withLastPort(LAST_PORT))
                            .withTargets(Setup.OTHER_GROUP, PORTLESS_TARGET));
                    Packet syn = toPort(FIRST_PORT + 9, script.syn(CLIENT, NON_VIP));
                    script.fromClient(syn)
                            .counting(PORTLESS_TARGET, Count.SYNS)
                            .sent(forwarded(script, syn, FIRST_PORT + 9));
                }),
                Row.of("an error about a datagram to a target without a port reaches the client", script -> {
                            range(script, PORTLESS_TARGET);
                            Packet datagram = toPort(FIRST_PORT, script.udp(CLIENT, OTHER_VIP, 40));
                            script.fromClient(datagram).sent(forwarded(script, datagram, FIRST_PORT));
                            IcmpRows.assertErrorReachesClient(
                                    script,
                                    SERVER_ROUTER,
                                    datagram.withDestination(PORTLESS_TARGET.address(script.family()), FIRST_PORT),
                                    datagram,
                                    Integer.MAX_VALUE);
                        })
                        .atAllHooks(),
                Row.of("a replicated flow continues on the same port, whichever end sends first", script -> {
                            range(script, PORTLESS_TARGET);
                            addReplica(script, FIRST_PORT + 3, TCP);
                            addReplica(script, FIRST_PORT + 4, UDP);
                            Packet data = toPort(FIRST_PORT + 3, script.tcp(CLIENT, OTHER_VIP, ACK));
                            script.fromClient(data)
                                    .promoting(PORTLESS_TARGET)
                                    .sent(forwarded(script, data, FIRST_PORT + 3));
                            Packet reply = script.udp(PORTLESS_TARGET, CLIENT)
                                    .withSource(PORTLESS_TARGET.address(script.family()), FIRST_PORT + 4);
                            script.fromTarget(reply)
                                    .promoting(PORTLESS_TARGET)
                                    .sent(reply.withSource(OTHER_VIP.address(script.family()), FIRST_PORT + 4)
                                            .routed(Side.CLIENTS, CLIENT));
                            assertThat(script.path().replicas().size()).isZero();
                        })
                        .counting(Reason.PROMOTED),
                Row.of(
                                "a fixed-port target does not take the flows of a portless target at the same address",
                                script -> {
                                    range(script, PORTLESS_TARGET);
                                    try (FixedPortTarget _ = new FixedPortTarget(script, FIRST_PORT + 3)) {
                                        handshake(script, FIRST_PORT + 3);
                                        script.path().tables().clear();
                                        addReplica(script, FIRST_PORT + 3, UDP);
                                        Packet datagram = toPort(FIRST_PORT + 3, script.udp(CLIENT, OTHER_VIP));
                                        script.fromClient(datagram)
                                                .promoting(PORTLESS_TARGET)
                                                .sent(forwarded(script, datagram, FIRST_PORT + 3));
                                    }
                                })
                        .counting(Reason.PROMOTED));
    }

    /** A second target that has the same address as PORTLESS_TARGET, but a fixed port. */
    private static final class FixedPortTarget implements AutoCloseable {

        private static final int INDEX = 2 * Role.values().length + 1;

        private final BpfMap indices;
        private final Arena arena = Arena.ofConfined();
        private final MemorySegment key = TargetAbi.TargetKey.LAYOUT.allocate(arena);

        FixedPortTarget(PacketScript script, int port) {
            Addresses.put(TargetAbi.TargetKey.ADDRESS, key, PORTLESS_TARGET.address(script.family()));
            TargetAbi.TargetKey.PORT.set(key, port);
            TargetAbi.TargetKey.FAMILY.set(key, Addresses.familyCode(script.family()));
            MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
            Addresses.put(TargetAbi.Target.ADDRESS, target, PORTLESS_TARGET.address(script.family()));
            TargetAbi.Target.PORT.set(target, port);
            TargetAbi.Target.FAMILY.set(target, Addresses.familyCode(script.family()));
            script.path().objects().map(MapShape.TARGETS).update(SetupWriter.intSegment(INDEX, arena), target);
            indices = script.path().objects().map(MapShape.TARGET_INDICES);
            indices.update(key, SetupWriter.intSegment(INDEX, arena));
        }

        @Override
        public void close() {
            indices.delete(key);
            arena.close();
        }
    }

    private static void range(PacketScript script, Role target) {
        script.configure(setup -> setup.with(range(script, OTHER_VIP, Setup.OTHER_PROXY, Setup.OTHER_GROUP))
                .withTargets(Setup.OTHER_GROUP, target));
    }

    private static Listener range(PacketScript script, Role vip, int proxy, int group) {
        return new Listener(
                        Optional.of(vip.address(script.family())),
                        Side.CLIENTS,
                        FIRST_PORT,
                        Setup.tcpAndUdp(),
                        proxy,
                        group,
                        false,
                        true)
                .withLastPort(LAST_PORT);
    }

    private static Packet toPort(int port, Packet packet) {
        return packet.withDestination(packet.destination(), port);
    }

    private static Packet forwarded(PacketScript script, Packet packet, int port) {
        return packet.withDestination(PORTLESS_TARGET.address(script.family()), port)
                .routed(PORTLESS_TARGET.side(), PORTLESS_TARGET);
    }

    /**
     * Sends a reply from the target's {@code port}. Expects the reply to be forwarded with the VIP as its source
     * address, and with the same source port.
     */
    private static void expectReply(PacketScript script, Packet packet, int port) {
        Packet reply = packet.withSource(PORTLESS_TARGET.address(script.family()), port);
        Packet translated = reply.withSource(OTHER_VIP.address(script.family()), port);
        script.expectSent(
                script.fromTarget(reply),
                script.hook() == Hook.EGRESS ? translated : translated.routed(Side.CLIENTS, CLIENT));
    }

    private static void handshake(PacketScript script, int port) {
        Packet syn = toPort(port, script.syn(CLIENT, OTHER_VIP));
        script.fromClient(syn).counting(PORTLESS_TARGET, Count.SYNS).sent(forwarded(script, syn, port));
        expectReply(script, script.synAck(PORTLESS_TARGET, CLIENT), port);
        Packet ack = toPort(port, script.tcp(CLIENT, OTHER_VIP, ACK));
        script.fromClient(ack)
                .counting(PORTLESS_TARGET, Count.HANDSHAKES)
                .confirming(PORTLESS_TARGET, Setup.OTHER_PROXY)
                .sent(forwarded(script, ack, port));
        expectReply(script, script.tcp(PORTLESS_TARGET, CLIENT, ACK), port);
    }

    private static void addReplica(PacketScript script, int port, int protocol) {
        FlowRecord flow = PeerFlows.flow(script.family(), CLIENT, OTHER_VIP, PORTLESS_TARGET, protocol);
        FlowRecord replica = new FlowRecord(
                flow.protocol(),
                flow.client(),
                new Flow.Peer(flow.vip().address(), port),
                new Endpoint(flow.target().address(), Optional.empty(), port),
                flow.proxy(),
                flow.age(),
                flow.idle());
        assertThat(script.path()
                        .replicas()
                        .put(PeerFlows.PEER, List.of(replica))
                        .stored())
                .isEqualTo(1);
    }
}
