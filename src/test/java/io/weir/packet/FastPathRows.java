// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.TestRun;
import io.weir.model.Cidr;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.HashSeed;
import io.weir.model.IpAddress.Family;
import io.weir.model.Settings;
import io.weir.packet.Counters.Count;
import io.weir.packet.DirectReturnRows.DsrClient;
import io.weir.stats.Reason;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Checks that common traffic takes the XDP fast path. Other tests would not notice a fallback to the slow path, because
 * both paths produce the same packets. Each case first warms up the next-hop cache.
 */
final class FastPathRows {

    private static final Field REWRITE = Layout.of("scratch").field("rewrite");

    private FastPathRows() {}

    static List<Row> all() {
        return Stream.of(
                        translated(),
                        withOptions(),
                        edgeCases(),
                        DsrVariant.ALL.stream().map(FastPathRows::directReturn))
                .flatMap(rows -> rows)
                .toList();
    }

    private static Stream<Row> translated() {
        return Stream.of(
                row("is not used until the target's next hop is cached", script -> {
                    assertThat(usesSlowPath(script, script::handshake)).isTrue();
                }),
                row("forwards a NAT connection", FastPathRows::assertFastConnection),
                row("forwards a connection with statistics and events", script -> {
                    script.configure(setup -> setup.withTotals().withEvents());
                    assertFastConnection(script);
                }),
                row("forwards a connection with least connections and session persistence", script -> {
                    PoolRows.setPool(script, Pooling.of(Flag.LEAST.bit()).withPersistence(24, 64), TARGET);
                    assertFastConnection(script);
                }),
                row("forwards a full NAT connection", script -> {
                    script.handshake(OTHER_CLIENT, VIP, TARGET);
                    script.setModes(FullNatRows.FULL_NAT);
                    script.sendRequest(script.tcp(OTHER_CLIENT, VIP, ACK));
                    assertFast(
                            script,
                            () -> SnatConnection.defaults(script).connect().exchangeData());
                }),
                row("looks up the next hop of a reply after a pause, and caches that hop", script -> {
                    script.handshake();
                    Packet reply = script.tcp(TARGET, CLIENT, ACK);
                    Packet moved = reply.withSource(VIP).routed(Side.CLIENTS, Role.THIRD_TARGET);
                    script.path().setNeighbour(CLIENT, Role.THIRD_TARGET.mac());
                    try {
                        script.advanceTime(1.1);
                        assertFast(script, () -> script.fromTarget(reply).sent(moved));
                    } finally {
                        script.path().setNeighbour(CLIENT, CLIENT.mac());
                    }
                    assertFast(script, () -> script.fromTarget(reply).sent(moved));
                }),
                row("forwards a full NAT reply after a pause", script -> {
                    script.setModes(FullNatRows.FULL_NAT);
                    SnatConnection connection = SnatConnection.defaults(script).connect();
                    script.advanceTime(1.1);
                    assertFast(script, () -> connection.sendReply(connection.reply(ACK)));
                }),
                row("forwards a UDP reply after a change of the configuration", script -> {
                    script.establishUdp();
                    script.configure(setup -> setup);
                    assertFast(script, () -> script.sendReply(script.udp(TARGET, CLIENT)));
                }),
                row("forwards a UDP query and its reply", script -> {
                    script.handshake(OTHER_CLIENT, VIP, TARGET);
                    Packet query = script.udp(CLIENT, VIP);
                    assertFast(script, () -> {
                        script.sendRequest(query);
                        script.sendReply(script.udp(TARGET, CLIENT));
                    });
                    script.fromClient(query).confirming(TARGET).sent(script.forwarded(query));
                }),
                row("forwards a UDP query and its reply in full NAT", script -> {
                    script.handshake(OTHER_CLIENT, VIP, TARGET);
                    script.setModes(FullNatRows.FULL_NAT);
                    script.sendRequest(script.tcp(OTHER_CLIENT, VIP, ACK));
                    SnatConnection flow = SnatConnection.defaults(script);
                    assertFast(script, () -> {
                        flow.sendRequest(script.udp(CLIENT, VIP));
                        flow.sendReply(flow.reply(script.udp(TARGET, CLIENT)));
                    });
                }),
                row("forwards an established UDP flow", script -> {
                    assertFastDatagrams(script, script.udp(CLIENT, VIP), script.udp(TARGET, CLIENT));
                }),
                row("leaves an unpadded datagram that is shorter than a TCP segment to TC", script -> {
                    script.establishUdp();
                    assertThat(usesSlowPath(script, () -> script.sendRequest(script.udp(CLIENT, VIP, 5))))
                            .isTrue();
                    script.sendReply(script.udp(TARGET, CLIENT, 5));
                }),
                row("forwards the datagrams of a :per-datagram listener", script -> {
                    PoolRows.setPool(script, PerDatagramRows.ROUND_ROBIN, TARGET);
                    script.sendRequest(script.udp(OTHER_CLIENT, VIP));
                    assertFast(script, () -> {
                        script.sendRequest(script.udp(CLIENT, VIP));
                        script.sendRequest(script.udp(CLIENT, VIP));
                    });
                }),
                row("translates an established connection between IPv4 and IPv6", script -> {
                    CrossFamilyConnection connection =
                            CrossFamilyConnection.start(script).connect();
                    connection.exchangeData();
                    assertFast(script, connection::exchangeData);
                }));
    }

    private static Stream<Row> withOptions() {
        return Stream.of(
                row("forwards a connection with a secret hash seed", script -> {
                    Settings.Guards guards = new Settings.Guards(false, Optional.of(new HashSeed("0123456789abcdef")));
                    script.configure(setup -> setup.withGuards(guards));
                    assertFastConnection(script);
                }),
                row("forwards a connection that needs no hairpin NAT", script -> {
                    script.setModes(Modes.of(Flag.HAIRPIN));
                    assertFastConnection(script);
                }),
                row("accepts a SYN-ACK on a member of the bond that leads to the target", script -> {
                    script.handshake(OTHER_CLIENT, VIP, TARGET);
                    Packet syn = script.syn(CLIENT, VIP);
                    markInterfacesSpecial(script);
                    assertFast(
                            script,
                            () -> script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn)));
                    Packet synAck = script.synAck(TARGET, CLIENT).with(syn.destinationMac(), syn.sourceMac());
                    setBond(script, Side.CLIENTS, script.path().ifindex(Side.SERVERS));
                    try {
                        assertFast(
                                script,
                                () -> assertThat(xdpVerdict(script, Side.CLIENTS, synAck))
                                        .isEqualTo(Hook.Verdict.SENT));
                    } finally {
                        setBond(script, Side.CLIENTS, 0);
                    }
                }),
                row("limits the rate of new UDP flows, but not of their later datagrams", script -> {
                            script.handshake(OTHER_CLIENT, VIP, TARGET);
                            script.configure(setup ->
                                    setup.withLimits(RateLimits.ofSources(new Rate(1, 1, Rate.Count.ATTEMPTS))));
                            script.sendRequest(script.tcp(OTHER_CLIENT, VIP, ACK));
                            Packet query = script.udp(CLIENT, VIP);
                            assertFast(script, () -> {
                                script.sendRequest(query);
                                script.fromClient(query.withSource(CLIENT.address(script.family()), 5000))
                                        .dropped(Reason.SOURCE_LIMITED);
                            });
                            script.sendRequest(query);
                        })
                        .counting(Reason.SOURCE_LIMITED),
                row("leaves new flows to TC if the NIC strips VLAN tags", script -> {
                    script.handshake(OTHER_CLIENT, VIP, TARGET);
                    Packet syn = script.syn(CLIENT, VIP);
                    assertPassesIfTagsAreStripped(script, Side.CLIENTS, script.udp(CLIENT, VIP));
                    assertPassesIfTagsAreStripped(script, Side.CLIENTS, syn);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    assertPassesIfTagsAreStripped(script, Side.SERVERS, script.synAck(TARGET, CLIENT));
                    script.sendReply(script.synAck(TARGET, CLIENT));
                    assertPassesIfTagsAreStripped(script, Side.CLIENTS, script.tcp(CLIENT, VIP, ACK));
                }),
                rateLimited(RateLimits::ofSources, Rate.Count.ATTEMPTS, Reason.SOURCE_LIMITED),
                rateLimited(RateLimits::ofSources, Rate.Count.HANDSHAKES, Reason.SOURCE_LIMITED),
                rateLimited(RateLimits::ofTargets, Rate.Count.ATTEMPTS, Reason.TARGET_LIMITED),
                rateLimited(RateLimits::ofTargets, Rate.Count.HANDSHAKES, Reason.TARGET_LIMITED));
    }

    private static Row rateLimited(Function<Rate, RateLimits> limits, Rate.Count count, Reason reason) {
        return row(
                        "limits the rate of %s, and drops the next SYN with the reason %s".formatted(count, reason),
                        script -> {
                            script.handshake(OTHER_CLIENT, VIP, TARGET);
                            script.configure(setup -> setup.withLimits(limits.apply(new Rate(1, 1, count))));
                            script.sendRequest(script.tcp(OTHER_CLIENT, VIP, ACK));
                            Packet secondSyn =
                                    script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), 5000);
                            assertFast(script, () -> {
                                script.handshake();
                                script.fromClient(secondSyn).dropped(reason);
                            });
                        })
                .counting(reason);
    }

    private static void markInterfacesSpecial(PacketScript script) {
        BpfMap settings = script.path().objects().map(MapShape.SETTINGS);
        MemorySegment value = settings.get(0);
        NodeAbi.Settings.SPECIAL_INTERFACES.set(value, 0xffff_ffffL);
        settings.put(0, value);
    }

    private static void assertPassesIfTagsAreStripped(PacketScript script, Side side, Packet packet) {
        NextHopCache.share(script.path());
        markInterfacesSpecial(script);
        toggleTagStripping(script);
        Hook.Verdict verdict = xdpVerdict(script, side, packet);
        toggleTagStripping(script);
        assertThat(verdict).isEqualTo(Hook.Verdict.PASSED);
    }

    static Hook.Verdict xdpVerdict(PacketScript script, Side side, Packet packet) {
        return Hook.XDP.verdict(
                script.path().runProgram(Hook.XDP, side, packet.frame(), 0).action());
    }

    private static void setBond(PacketScript script, Side member, int bondIfindex) {
        BpfMap links = script.path().objects().map(MapShape.LINKS);
        MemorySegment link = links.get(script.path().ifindex(member));
        NodeAbi.Link.MASTER.set(link, bondIfindex);
        links.put(script.path().ifindex(member), link);
    }

    private static void toggleTagStripping(PacketScript script) {
        BpfMap links = script.path().objects().map(MapShape.LINKS);
        links.forEach((key, link) -> {
            NodeAbi.Link.FLAGS.set(link, NodeAbi.Link.FLAGS.get(link) ^ NodeAbi.LINK_UNTAGS);
            links.update(key, link);
        });
    }

    private static Stream<Row> edgeCases() {
        return Stream.of(
                row("adds no checksum to a datagram that has none", script -> {
                            Packet request = UdpRows.withoutChecksum(script.udp(CLIENT, VIP));
                            assertFastDatagrams(script, request, UdpRows.withoutChecksum(script.udp(TARGET, CLIENT)));
                        })
                        .in(Family.V4),
                row("sends a UDP checksum of zero as 0xffff", script -> {
                    Packet request = script.udp(CLIENT, VIP);
                    Packet reply = script.udp(TARGET, CLIENT);
                    assertFastDatagrams(
                            script,
                            UdpRows.summingToZero(request, request.withDestination(TARGET)),
                            UdpRows.summingToZero(reply, reply.withSource(VIP)));
                }),
                row("leaves invalid frames to TC at each step of a connection", script -> {
                    script.handshake(OTHER_CLIENT, VIP, TARGET);
                    Packet syn = script.syn(CLIENT, VIP);
                    assertInvalidCopiesPass(script, Side.CLIENTS, script.udp(CLIENT, VIP));
                    assertInvalidCopiesPass(script, Side.CLIENTS, syn);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    assertInvalidCopiesPass(script, Side.SERVERS, script.synAck(TARGET, CLIENT));
                    script.sendReply(script.synAck(TARGET, CLIENT));
                    Packet ack = script.tcp(CLIENT, VIP, ACK);
                    assertInvalidCopiesPass(script, Side.CLIENTS, ack);
                    Step last = script.fromClient(ack).counting(Count.HANDSHAKES);
                    last.confirming(TARGET).sent(script.forwarded(ack));
                    assertInvalidCopiesPass(script, Side.CLIENTS, ack);
                    assertInvalidCopiesPass(script, Side.SERVERS, script.tcp(TARGET, CLIENT, ACK));
                }),
                row("lets XDP drop a denied SYN for a PROXY protocol listener", script -> {
                    script.setModes(Modes.of(Flag.PROXY_V2));
                    script.setPooling(
                            Pooling.NONE.withAccess(Map.of(new Cidr(CLIENT.address(script.family()), 0), false)));
                    assertThat(xdpVerdict(script, Side.CLIENTS, script.syn(CLIENT, VIP)))
                            .isEqualTo(Hook.Verdict.DROPPED);
                }),
                row("leaves invalid frames for a :per-datagram listener to TC", script -> {
                    PoolRows.setPool(script, PerDatagramRows.ROUND_ROBIN, TARGET);
                    script.sendRequest(script.udp(OTHER_CLIENT, VIP));
                    assertInvalidCopiesPass(script, Side.CLIENTS, script.udp(CLIENT, VIP));
                }));
    }

    private static Row directReturn(DsrVariant variant) {
        return row("forwards a connection with direct return, " + variant, script -> {
            DsrClient dsr = DsrClient.of(script, variant);
            dsr.connect(OTHER_CLIENT, TARGET);
            assertFast(script, () -> {
                dsr.connect(CLIENT, TARGET);
                dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK));
            });
        });
    }

    private static Row row(String description, Consumer<PacketScript> test) {
        return Row.of("the fast path " + description, test).at(Hook.XDP);
    }

    private static void assertFastConnection(PacketScript script) {
        script.handshake(OTHER_CLIENT, VIP, TARGET);
        assertFast(script, () -> {
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
        });
    }

    private static void assertFastDatagrams(PacketScript script, Packet request, Packet reply) {
        script.establishUdp();
        script.sendReply(script.udp(TARGET, CLIENT));
        assertFast(script, () -> {
            script.sendRequest(request);
            script.sendReply(reply);
        });
    }

    /** Makes several invalid copies of a valid packet. XDP must pass each copy to the kernel unchanged. */
    static void assertInvalidCopiesPass(PacketScript script, Side side, Packet valid) {
        NextHopCache.share(script.path());
        byte[] truncated = Arrays.copyOf(valid.frame(), valid.frame().length - 1);
        byte[] expired = valid.withTtl(1).frame();
        byte[] otherHost =
                valid.with(new Mac(0x0200_0000_ffffL), valid.sourceMac()).frame();
        byte[] wrongIpVersion = valid.frame();
        wrongIpVersion[14] ^= 0x20;
        for (byte[] frame : List.of(truncated, expired, otherHost, wrongIpVersion)) {
            TestRun.Result result = script.path().runProgram(Hook.XDP, side, frame, 0);
            assertThat(Hook.XDP.verdict(result.action())).isEqualTo(Hook.Verdict.PASSED);
            assertThat(result.packet()).isEqualTo(frame);
        }
    }

    static void assertFast(PacketScript script, Runnable packets) {
        assertThat(usesSlowPath(script, packets))
                .as("a packet took the slow path")
                .isFalse();
    }

    /**
     * Whether any of the packets takes the slow path. Only the slow path writes {@code scratch->rewrite}, so this
     * method checks whether that field changes.
     */
    static boolean usesSlowPath(PacketScript script, Runnable packets) {
        return writesScratchField(script, REWRITE, packets);
    }

    /** Whether the slow path has rewritten the last packet. Needs {@link DataPath#setPoisoned}. */
    static boolean hasUsedSlowPath(DataPath path) {
        return isScratchFieldWritten(path, REWRITE);
    }

    private static boolean isScratchFieldWritten(DataPath path, Field field) {
        BpfMap scratch = path.objects().map(MapShape.SCRATCH);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment poison = arena.allocate(scratch.valueSize(), 8).fill(DataPath.POISON);
            return NextHopCache.perCpuValues(scratch, scratch.firstValue(arena))
                    .anyMatch(value -> field.slice(value, 0).mismatch(field.slice(poison, 0)) >= 0);
        }
    }

    static boolean writesScratchField(PacketScript script, Field field, Runnable packets) {
        NextHopCache.share(script.path());
        script.path().fillScratch();
        script.path().withoutPoison(packets);
        return isScratchFieldWritten(script.path(), field);
    }
}
