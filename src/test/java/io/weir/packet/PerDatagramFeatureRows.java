// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PerDatagramRows.RANDOM;
import static io.weir.packet.PerDatagramRows.ROUND_ROBIN;
import static io.weir.packet.PerDatagramRows.row;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOW_MTU_TARGET;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.packet.ClientSocket.Mode;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import io.weir.stats.diagnosis.Prediction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Test cases for {@code :per-datagram} together with other features, and for changes of the configuration. */
final class PerDatagramFeatureRows {

    /** A client gets one flow record per target. This many records do not fit in one hash bucket. */
    private static final int MANY_TARGETS = 40;

    private static final int FIRST_UNUSED_INDEX = 2 * Role.values().length;

    private PerDatagramFeatureRows() {}

    static List<Row> all() {
        return Stream.of(configChanges(), otherFeatures()).flatMap(List::stream).toList();
    }

    private static List<Row> configChanges() {
        return List.of(
                row(Mode.NAT, "enabling the option ends an existing flow within a second", socket -> {
                    PacketScript script = socket.script();
                    script.establishUdp();
                    socket.setPool(ROUND_ROBIN, OTHER_TARGET, TARGET);
                    script.advanceTime(1.1);
                    script.fromClient(socket.datagram())
                            .ending(TARGET)
                            .sent(socket.forwarded(socket.datagram(), OTHER_TARGET));
                    socket.assertReaches(TARGET, OTHER_TARGET);
                    socket.assertRepliesFrom(TARGET, OTHER_TARGET);
                }),
                row(Mode.NAT, "an existing flow also ends when its datagrams take the fast path", socket -> {
                            PacketScript script = socket.script();
                            script.establishUdp();
                            socket.setPool(ROUND_ROBIN, OTHER_TARGET);
                            // Warm up the fast path, which works only after a first datagram has taken the slow path.
                            // Use another client port for this, so that the flow opened above is not affected.
                            assertThat(socket.send(PoolRows.fromPort(script, 1, socket.datagram())))
                                    .isEqualTo(OTHER_TARGET);
                            socket.assertReaches(OTHER_TARGET);
                            script.advanceTime(1.1);
                            script.fromClient(socket.datagram())
                                    .ending(TARGET)
                                    .sent(socket.forwarded(socket.datagram(), OTHER_TARGET));
                            socket.assertRepliesFrom(OTHER_TARGET);
                            assertThat(script.path().tables().count(State.PER_DATAGRAM))
                                    .isEqualTo(2);
                        })
                        .at(Hook.XDP),
                row(Mode.NAT, "with the option off, a socket keeps one target, and late replies return", socket -> {
                    socket.setPool(ROUND_ROBIN, OTHER_TARGET, TARGET);
                    socket.assertReaches(OTHER_TARGET, TARGET);
                    socket.setPool(Pooling.NONE, TARGET);
                    socket.script().establishUdp();
                    socket.assertRepliesFrom(OTHER_TARGET);
                }),
                row(Mode.NAT, "a peer's flow does not bind a socket to its target", socket -> {
                    socket.setPool(ROUND_ROBIN, OTHER_TARGET, TARGET);
                    socket.script().addReplica(UDP);
                    socket.assertReaches(OTHER_TARGET, TARGET, OTHER_TARGET);
                }),
                row(Mode.NAT, "a change of the mode applies to the next datagram", socket -> {
                    socket.setPool(ROUND_ROBIN, TARGET);
                    socket.assertReaches(TARGET);
                    socket.script().setModes(Mode.FULL_NAT.modes);
                    ClientSocket fullNatSocket = new ClientSocket(socket.script(), Mode.FULL_NAT);
                    fullNatSocket.assertReaches(TARGET);
                    fullNatSocket.assertRepliesFrom(TARGET);
                    fullNatSocket.assertRecordCount(1);
                }));
    }

    private static List<Row> otherFeatures() {
        return List.of(
                row(
                        Mode.NAT,
                        "one socket gets the replies of 40 targets",
                        PerDatagramFeatureRows::assertManyTargetsReply),
                row(Mode.NAT, "replies come from the VIP that the socket used last", socket -> {
                    PacketScript script = socket.script();
                    script.configure(setup ->
                            setup.with(Setup.vipListener(OTHER_VIP, script.family(), Setup.PROXY, Setup.GROUP)));
                    socket.setPool(ROUND_ROBIN, TARGET);
                    for (Role vip : List.of(VIP, OTHER_VIP, VIP)) {
                        script.sendRequest(script.udp(CLIENT, vip, 100));
                        script.fromTarget(socket.reply(TARGET))
                                .sent(script.returned(socket.reply(TARGET), vip, CLIENT));
                    }
                    socket.assertRecordCount(1);
                }),
                row(Mode.NAT, "the reply of a target on this host is translated at egress", socket -> {
                            socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                            socket.assertReaches(TARGET, OTHER_TARGET);
                            socket.script().sendReply(socket.reply(TARGET));
                        })
                        .at(Hook.EGRESS),
                row(Mode.NAT, "TCP connections of the same proxy keep their target", socket -> {
                    socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                    PoolRows.connect(socket.script(), 1, TARGET);
                    socket.script()
                            .sendRequest(PoolRows.fromPort(
                                    socket.script(), 1, socket.script().tcp(CLIENT, VIP, Transport.ACK)));
                }),
                row(Mode.NAT, "a route with persistence keeps a client at one target", socket -> {
                    PacketScript script = socket.script();
                    script.configure(setup -> setup.with(new Setup.SourceRoute(
                            Setup.PROXY,
                            CLIENT.address(script.family()),
                            script.family().bits(),
                            Setup.GROUP,
                            true)));
                    socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                    Role target = socket.send(socket.datagram());
                    socket.assertReaches(target, target, target);
                }),
                row(Mode.NAT, "explain reports how the target is chosen, and does not advance round robin", socket -> {
                            socket.setPool(RANDOM, TARGET);
                            assertThat(socket.script().explain(Protocol.UDP).choice())
                                    .isEqualTo(Prediction.Choice.DATAGRAM);
                            assertThat(socket.script().explain(Protocol.TCP).choice())
                                    .isEqualTo(Prediction.Choice.HASH);
                            socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                            socket.assertReaches(TARGET);
                            Prediction next = socket.script().explain(Protocol.UDP);
                            assertThat(next.choice()).isEqualTo(Prediction.Choice.TURN);
                            assertThat(next.target().orElseThrow().address())
                                    .isEqualTo(
                                            OTHER_TARGET.address(socket.script().family()));
                            socket.assertReaches(OTHER_TARGET);
                        })
                        .at(Hook.XDP),
                row(Mode.FULL_NAT, "a datagram that this host fragments counts once against the rate limit", socket -> {
                            PacketScript script = socket.script();
                            script.configure(setup -> setup.withLimits(RateLimitRows.perSourceLimit(1, 1)));
                            socket.setPool(ROUND_ROBIN, LOW_MTU_TARGET);
                            Packet large = script.udp(CLIENT, VIP, 1450).withoutDontFragment();
                            List<Packet> expected = socket.forwarded(large, LOW_MTU_TARGET)
                                    .fragments(FragmentationRows.SMALL_MTU_FRAGMENT_BYTES);
                            FragmentationRows.sendOversized(
                                    script, Side.CLIENTS, large, 2, (step, i) -> step.sent(expected.get(i)));
                            script.fromClient(socket.datagram()).dropped(Reason.SOURCE_LIMITED);
                        })
                        .in(Family.V4)
                        .counting(Reason.FRAGMENTED, Reason.SOURCE_LIMITED),
                row(Mode.FULL_NAT, "a socket keeps its source port if the VIP is the host's source address", socket -> {
                    PacketScript script = socket.script();
                    IpAddress host = Modes.HOST.address(script.family());
                    script.configure(setup -> setup.with(new Listener(
                            Optional.of(host),
                            Side.CLIENTS,
                            VIP.port(),
                            Setup.tcpAndUdp(),
                            Setup.PROXY,
                            Setup.GROUP,
                            false,
                            true)));
                    script.setModes(Mode.FULL_NAT.modes.withPorts(1000));
                    // For a target outside the VIP's subnet, the default NAT source address is this host's own address.
                    socket.setPool(ROUND_ROBIN, LOW_MTU_TARGET);
                    Packet datagram = socket.datagram().withDestination(host, VIP.port());
                    byte[] first = script.path()
                            .process(script.hook(), Side.CLIENTS, datagram.frame(), 0)
                            .frame();
                    for (int i = 0; i < 4; i++) {
                        script.fromClient(datagram).sentTo(LOW_MTU_TARGET, datagram, first);
                        // Every 0.25 s, a datagram takes the slow path. Pauses of 0.2 s therefore exercise both paths.
                        script.advanceTime(0.2);
                    }
                }),
                row(Mode.FULL_NAT, "targets of the other family rotate, and their replies return", socket -> {
                    socket.script().setPooling(ROUND_ROBIN);
                    CrossFamilyConnection first = CrossFamilyConnection.start(
                            socket.script(), CrossFamilyConnection.MODES, TARGET, OTHER_TARGET);
                    List<CrossFamilyConnection> flows = List.of(first, first.withTarget(OTHER_TARGET));
                    for (int round = 0; round < 2; round++) {
                        flows.forEach(flow -> flow.sendRequest(socket.datagram()));
                        flows.forEach(flow -> flow.sendReply(flow.reply(flow.datagram(100))));
                    }
                    socket.assertRecordCount(2);
                }));
    }

    private static void assertManyTargetsReply(ClientSocket socket) {
        PacketScript script = socket.script();
        socket.setPool(ROUND_ROBIN, TARGET);
        List<Integer> slots = IntStream.range(0, 2 * MANY_TARGETS)
                .mapToObj(slot -> FIRST_UNUSED_INDEX + slot % MANY_TARGETS)
                .toList();
        script.configure(setup -> setup.withSlots(new Slice(Setup.GROUP, script.family()), slots));
        List<IpAddress> targets = IntStream.range(0, MANY_TARGETS)
                .mapToObj(n -> addTarget(script, n))
                .toList();
        for (IpAddress target : targets) {
            byte[] frame = script.path()
                    .process(script.hook(), Side.CLIENTS, socket.datagram().frame(), 0)
                    .frame();
            assertThat(Dissector.describe(frame)).contains("> " + target + " ");
        }
        socket.assertRecordCount(MANY_TARGETS);
        for (IpAddress target : targets) {
            Packet reply = socket.reply(TARGET).withSource(target, TARGET.port());
            assertThat(script.path()
                            .process(script.hook(), Side.SERVERS, reply.frame(), 0)
                            .frame())
                    .as("reply of %s", target)
                    .isEqualTo(SnatConnection.defaults(script).returned(reply).frame());
        }
    }

    /** Adds a target that differs from TARGET only in its address, and returns the new address. */
    private static IpAddress addTarget(PacketScript script, int n) {
        IpAddress first = TARGET.address(script.family());
        IpAddress address = new IpAddress(script.family(), first.high(), first.low() + 100 + n);
        BpfMap map = script.path().objects().map(MapShape.TARGETS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
            map.lookup(SetupWriter.intSegment(Setup.index(TARGET, script.family()), arena), target);
            Addresses.put(TargetAbi.Target.ADDRESS, target, address);
            map.update(SetupWriter.intSegment(FIRST_UNUSED_INDEX + n, arena), target);
        }
        return address;
    }
}
