// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.engine.image.ServiceOptions.ProxyOptions;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Cidr;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Test cases for choosing a target: round robin, least connections, access lists and session persistence. */
final class PoolRows {

    private static final Pooling ROUND_ROBIN = Pooling.of(Flag.ROUND_ROBIN.bit());
    private static final Pooling LEAST_CONNECTIONS = Pooling.of(Flag.LEAST.bit());
    private static final Pooling PERSISTENT = ROUND_ROBIN.withPersistence(32, 128);

    private PoolRows() {}

    static List<Row> all() {
        return Stream.of(algorithms(), limits(), access(), persistence())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> algorithms() {
        return List.of(
                Row.of(
                        "round robin alternates targets, and a repeated SYN keeps its target without advancing it",
                        script -> {
                            setPool(script, ROUND_ROBIN, TARGET, OTHER_TARGET, TARGET);
                            sendSyn(script, 1, TARGET);
                            script.sendRequest(fromPort(script, 1, script.syn(CLIENT, VIP)));
                            sendSyn(script, 2, OTHER_TARGET);
                            sendSyn(script, 3, TARGET);
                            sendSyn(script, 4, TARGET);
                            sendSyn(script, 5, OTHER_TARGET);
                        }),
                Row.of("datagrams of one flow advance round robin once", script -> {
                    setPool(script, ROUND_ROBIN, TARGET, OTHER_TARGET);
                    script.sendRequest(script.udp(CLIENT, VIP));
                    script.sendRequest(script.udp(CLIENT, VIP));
                    script.sendRequest(script.udp(CLIENT, VIP));
                    sendSyn(script, 1, OTHER_TARGET);
                }),
                Row.of(
                        "least connections counts handshakes that are under way, and no connection that has ended",
                        script -> {
                            setPool(script, LEAST_CONNECTIONS, TARGET);
                            for (int port = 1; port <= 3; port++) {
                                connect(script, port, TARGET);
                            }
                            setPool(script, LEAST_CONNECTIONS, TARGET, OTHER_TARGET);
                            sendSyn(script, 4, OTHER_TARGET);
                            sendSyn(script, 5, OTHER_TARGET);
                            resetFromTarget(script, 1, TARGET);
                            resetFromTarget(script, 2, TARGET);
                            sendSyn(script, 6, TARGET);
                        }),
                findsIdleTarget("with equal weights", 20, 1000),
                findsIdleTarget("with equal weights", 18, 900),
                findsIdleTarget("with different weights", 20, 1010),
                Row.of("a proxy's own timeout for UDP ends a flow that was not answered", script -> {
                    setPool(
                            script,
                            ROUND_ROBIN.withOptions(new ProxyOptions(0, 5, 0, 0, 0, 0, false)),
                            TARGET,
                            OTHER_TARGET);
                    Packet datagram = script.udp(CLIENT, VIP);
                    script.sendRequest(datagram);

                    script.advanceTime(7);
                    script.fromClient(datagram).sent(script.forwarded(datagram, OTHER_TARGET));
                }));
    }

    /** The targets take the slots in turn, so their weights are equal if {@code targets} divides {@code slotCount}. */
    private static Row findsIdleTarget(String kind, int targets, int slotCount) {
        return Row.of(
                "least connections finds the idle target at each position of a pool of " + targets + " " + kind,
                script -> {
                    setPool(script, LEAST_CONNECTIONS, TARGET);
                    int idleTarget = Setup.index(TARGET, script.family());
                    for (int position = 0; position < targets; position++) {
                        // Build a pool of consecutive targets, with the idle target at index "position".
                        int first = idleTarget - position;
                        List<Integer> slots = IntStream.range(0, slotCount)
                                .mapToObj(slot -> first + slot % targets)
                                .toList();
                        script.configure(setup -> setup.withSlots(new Slice(Setup.GROUP, script.family()), slots));
                        try (MappedArray loads =
                                script.path().objects().map(MapShape.LOADS).map()) {
                            for (int index : slots.subList(0, targets)) {
                                loads.writeInt(index, PoolAbi.Load.ACTIVE.offset(), index == idleTarget ? 0 : 100);
                            }
                        }
                        sendSyn(script, 1 + position, TARGET);
                    }
                });
    }

    private static List<Row> limits() {
        Pooling limitOfOne = Pooling.NONE.withLimits(Map.of(TARGET, 1, OTHER_TARGET, 1));
        return List.of(
                Row.of(
                                "a full target gets no new connection until one has ended, and others take its share",
                                script -> {
                                    setPool(script, limitOfOne, TARGET);
                                    connect(script, 1, TARGET);
                                    setPool(script, limitOfOne, TARGET, TARGET, TARGET, OTHER_TARGET);
                                    connect(script, 2, OTHER_TARGET);
                                    script.fromClient(fromPort(script, 3, script.syn(CLIENT, VIP)))
                                            .dropped(Reason.TARGET_FULL);
                                    resetFromTarget(script, 1, TARGET);
                                    connect(script, 3, TARGET);
                                })
                        .counting(Reason.TARGET_FULL),
                Row.of("of a burst of handshakes, only as many complete as the target has room for", script -> {
                            setPool(script, limitOfOne, TARGET);
                            sendSyn(script, 1, TARGET);
                            sendSyn(script, 2, TARGET);
                            sendSynAck(script, 1, TARGET);
                            sendSynAck(script, 2, TARGET);
                            sendAck(script, 1, TARGET);
                            script.fromClient(fromPort(script, 2, script.tcp(CLIENT, VIP, ACK)))
                                    .dropped(Reason.TARGET_FULL);
                            resetFromTarget(script, 1, TARGET);
                            sendAck(script, 2, TARGET);
                        })
                        .counting(Reason.TARGET_FULL),
                Row.of(
                                "a connection that its client has reset no longer counts against the limit, and the port's next one counts as new",
                                script -> {
                                    setPool(script, limitOfOne, TARGET);
                                    connect(script, 1, TARGET);
                                    script.advanceTime(2);
                                    script.sendRequest(fromPort(script, 1, script.tcp(CLIENT, VIP, RST)));
                                    connect(script, 2, TARGET);
                                    script.fromClient(fromPort(script, 1, script.syn(CLIENT, VIP)))
                                            .dropped(Reason.TARGET_FULL);
                                })
                        .counting(Reason.TARGET_FULL),
                Row.of("with :reject, a client is rejected when all targets are full", script -> {
                            script.configure(setup -> setup.withListeners(setup.listeners().stream()
                                    .map(Listener::rejecting)
                                    .toList()));
                            setPool(script, limitOfOne, TARGET);
                            connect(script, 1, TARGET);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClientResized(syn)
                                    .rejected(RejectRows.reset(syn, RST | ACK, 0, PacketScript.CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED));
    }

    private static List<Row> access() {
        return List.of(
                Row.of("the most specific prefix decides whether a client may open a flow", script -> {
                            int bits = script.family().bits();
                            script.setPooling(Pooling.NONE.withAccess(Map.of(
                                    new Cidr(CLIENT.address(script.family()), 0),
                                    false,
                                    new Cidr(CLIENT.address(script.family()), bits - 8),
                                    true,
                                    new Cidr(OTHER_CLIENT.address(script.family()), bits),
                                    false)));
                            script.handshake();
                            script.fromClient(script.syn(OTHER_CLIENT, VIP)).dropped(Reason.DENIED);
                            script.fromClient(script.udp(OTHER_CLIENT, VIP)).dropped(Reason.DENIED);
                            script.fromClient(script.tcp(OTHER_CLIENT, VIP, ACK))
                                    .dropped(Reason.DENIED);
                            script.fromClient(script.syn(FAR_CLIENT, VIP)).dropped(Reason.DENIED);
                        })
                        .counting(Reason.DENIED),
                Row.of("a denied client keeps its connections, and new ones are dropped silently", script -> {
                            script.handshake();
                            RejectRows.rejectAll(script);
                            script.setPooling(Pooling.NONE.withAccess(
                                    Map.of(new Cidr(CLIENT.address(script.family()), 0), false)));
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.fromClient(fromPort(script, 1, script.syn(CLIENT, VIP)))
                                    .dropped(Reason.DENIED);
                        })
                        .counting(Reason.DENIED),
                Row.of("a denied client of a proxy with SNI routes gets no answer", script -> {
                            script.enableSni();
                            script.setPooling(Pooling.NONE.withAccess(
                                    Map.of(new Cidr(CLIENT.address(script.family()), 0), false)));
                            script.fromClient(script.syn(CLIENT, VIP)).dropped(Reason.DENIED);
                        })
                        .counting(Reason.DENIED));
    }

    private static List<Row> persistence() {
        return List.of(
                Row.of(
                        "a stored client keeps its server through new targets and a drain, until its entry expires",
                        script -> {
                            setPool(script, PERSISTENT, TARGET);
                            connect(script, 1, TARGET);
                            Pooling.clearExceptPersistence(script.path().objects());
                            setPool(script, PERSISTENT, OTHER_TARGET, OTHER_TARGET, TARGET);
                            sendSyn(script, 2, TARGET);
                            script.configure(setup ->
                                    setup.withTargets(Setup.GROUP, OTHER_TARGET).withholding(true, TARGET));
                            script.advanceTime(Pooling.PERSISTENCE_SECONDS - 1);
                            sendSyn(script, 3, TARGET);
                            script.advanceTime(10);
                            sendSyn(script, 4, OTHER_TARGET);
                        }),
                Row.of(
                        "a client whose server has failed gets another one, and stays there when the first is back",
                        script -> {
                            setPool(script, PERSISTENT, TARGET);
                            connect(script, 1, TARGET);
                            script.advanceTime(1);
                            setPool(script, PERSISTENT, OTHER_TARGET);
                            connect(script, 2, OTHER_TARGET);
                            Pooling.clearExceptPersistence(script.path().objects());
                            setPool(script, PERSISTENT, TARGET, OTHER_TARGET);
                            sendSyn(script, 3, OTHER_TARGET);
                        }),
                Row.of("a stored client keeps its server, whether or not its hash selects that server", script -> {
                    Pooling byHash = Pooling.of(Flag.PERSISTENT.bit()).withPersistence(32, 128);
                    setPool(script, byHash, TARGET);
                    connect(script, 1, TARGET);
                    // The hash selects the stored server in one of these two tables, and the other server in the other.
                    setPool(script, byHash, TARGET, OTHER_TARGET);
                    sendSyn(script, 2, TARGET);
                    setPool(script, byHash, OTHER_TARGET, TARGET);
                    sendSyn(script, 3, TARGET);
                    script.configure(setup ->
                            setup.withTargets(Setup.GROUP, OTHER_TARGET).withholding(true, TARGET));
                    sendSyn(script, 4, TARGET);
                    setPool(script, byHash, OTHER_TARGET);
                    sendSyn(script, 5, OTHER_TARGET);
                }),
                Row.of(
                        "only a complete handshake stores a client, and its first connections go to one server",
                        script -> {
                            setPool(script, PERSISTENT, TARGET, OTHER_TARGET);
                            sendSyn(script, 1, TARGET);
                            sendSyn(script, 2, TARGET);
                            sendSynAck(script, 1, TARGET);
                            assertThat(persistenceCount(script)).isZero();
                            sendAck(script, 1, TARGET);
                            assertThat(persistenceCount(script)).isOne();
                        }),
                Row.of(
                        "a UDP flow that is confirmed late does not move a client away from its later connection",
                        script -> {
                            setPool(script, PERSISTENT, TARGET);
                            script.sendRequest(script.udp(CLIENT, VIP));
                            script.advanceTime(1);
                            Pooling.clearExceptPersistence(script.path().objects());
                            setPool(script, PERSISTENT, OTHER_TARGET, TARGET);
                            connect(script, 1, OTHER_TARGET);
                            script.advanceTime(1);
                            Packet datagram = script.udp(CLIENT, VIP);
                            script.fromClient(datagram).confirming(TARGET).sent(script.forwarded(datagram));
                            sendSyn(script, 2, OTHER_TARGET);
                        }),
                Row.of("clients of one prefix and proxies of one group share a server", script -> {
                    script.configure(setup ->
                            setup.with(Setup.vipListener(OTHER_VIP, script.family(), Setup.OTHER_PROXY, Setup.GROUP)));
                    setPool(script, ROUND_ROBIN.withPersistence(24, 64), TARGET);
                    connect(script, 1, TARGET);
                    Pooling.clearExceptPersistence(script.path().objects());
                    setPool(script, ROUND_ROBIN.withPersistence(24, 64), OTHER_TARGET, TARGET);
                    Packet samePrefixSyn = script.syn(OTHER_CLIENT, OTHER_VIP);
                    script.fromClient(samePrefixSyn).counting(Count.SYNS).sent(script.forwarded(samePrefixSyn));
                    Packet otherPrefixSyn = script.syn(FAR_CLIENT, OTHER_VIP);
                    script.fromClient(otherPrefixSyn)
                            .counting(OTHER_TARGET, Count.SYNS)
                            .sent(script.forwarded(otherPrefixSyn, OTHER_TARGET));
                }));
    }

    static int persistenceCount(PacketScript script) {
        int[] count = {0};
        script.path().objects().map(MapShape.PERSISTENCE).forEach((key, value) -> count[0]++);
        return count[0];
    }

    static void setPool(PacketScript script, Pooling pooling, Role... rotation) {
        script.configure(setup -> Pooling.withRotation(setup, rotation));
        script.setPooling(pooling);
    }

    static Packet fromPort(PacketScript script, int port, Packet request) {
        return request.withSource(CLIENT.address(script.family()), port);
    }

    static Packet toPort(PacketScript script, int port, Packet reply) {
        return reply.withDestination(CLIENT.address(script.family()), port);
    }

    static void sendSyn(PacketScript script, int port, Role target) {
        Packet syn = fromPort(script, port, script.syn(CLIENT, VIP));
        script.fromClient(syn).counting(target, Count.SYNS).sent(script.forwarded(syn, target));
    }

    static void sendSynAck(PacketScript script, int port, Role target) {
        script.sendReply(toPort(script, port, script.synAck(target, CLIENT)));
    }

    static void sendAck(PacketScript script, int port, Role target) {
        Packet ack = fromPort(script, port, script.tcp(CLIENT, VIP, ACK));
        script.fromClient(ack)
                .counting(target, Count.HANDSHAKES)
                .confirming(target)
                .sent(script.forwarded(ack, target));
    }

    static void connect(PacketScript script, int port, Role target) {
        sendSyn(script, port, target);
        sendSynAck(script, port, target);
        sendAck(script, port, target);
    }

    static void resetFromTarget(PacketScript script, int port, Role target) {
        Packet reset = toPort(script, port, script.tcp(target, CLIENT, RST));
        script.fromTarget(reset).counting(target, Count.EARLY_RESETS).sent(script.returned(reset));
    }
}
