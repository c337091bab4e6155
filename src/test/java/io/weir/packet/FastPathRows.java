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
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Cpus;
import io.weir.linux.bpf.TestRun;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.DirectReturnRows.Direct;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Checks that common traffic takes the XDP fast path. Other tests would not notice a fallback to the slow path, because
 * both paths produce the same packets. Each case first warms up the next-hop cache.
 */
final class FastPathRows {

    private static final Field REWRITE = Layout.of("scratch").field("rewrite");
    private static final Field HOP = Layout.of("target_counters").field("hop");
    private static final Field HOP_CHECKED = Layout.of("target_counters").field("hop_checked");
    private static final Field GENERATION = Layout.of("hop").field("generation");

    private FastPathRows() {}

    static List<Row> all() {
        return Stream.of(translated(), edgeCases(), DirectWay.ALL.stream().map(FastPathRows::directReturn))
                .flatMap(rows -> rows)
                .toList();
    }

    private static Stream<Row> translated() {
        return Stream.of(
                row("is not used until the target's next hop is cached", story -> {
                    assertThat(usesSlowPath(story, story::handshake)).isTrue();
                }),
                row("forwards a NAT connection", FastPathRows::assertFastConnection),
                row("forwards a connection with statistics and events", story -> {
                    story.node(setup -> setup.withTotals().withEvents());
                    assertFastConnection(story);
                }),
                row("forwards a connection with least connections and session persistence", story -> {
                    PoolRows.pool(story, Pooling.of(Flag.LEAST.bit()).storing(24, 64), TARGET);
                    assertFastConnection(story);
                }),
                row("forwards a full NAT connection", story -> {
                    story.handshake(OTHER_CLIENT, VIP, TARGET);
                    story.forwardBy(FullNatRows.FULL_NAT);
                    story.asks(story.tcp(OTHER_CLIENT, VIP, ACK));
                    assertFast(story, () -> Translated.usual(story).connects().exchanges());
                }),
                row("forwards an established UDP flow", story -> {
                    assertFastDatagrams(story, story.udp(CLIENT, VIP), story.udp(TARGET, CLIENT));
                }),
                row("leaves an unpadded datagram that is shorter than a TCP segment to TC", story -> {
                    story.exchange();
                    assertThat(usesSlowPath(story, () -> story.asks(story.udp(CLIENT, VIP, 5))))
                            .isTrue();
                    story.answers(story.udp(TARGET, CLIENT, 5));
                }),
                row("forwards the datagrams of a :per-datagram listener", story -> {
                    PoolRows.pool(story, PerDatagramRows.TURNS, TARGET);
                    story.asks(story.udp(OTHER_CLIENT, VIP));
                    assertFast(story, () -> {
                        story.asks(story.udp(CLIENT, VIP));
                        story.asks(story.udp(CLIENT, VIP));
                    });
                }),
                row("translates an established connection between IPv4 and IPv6", story -> {
                    Crossing connection = Crossing.start(story).connects();
                    connection.exchanges();
                    assertFast(story, connection::exchanges);
                }));
    }

    private static Stream<Row> edgeCases() {
        return Stream.of(
                row("adds no checksum to a datagram that has none", story -> {
                            Packet request = UdpRows.unchecked(story.udp(CLIENT, VIP));
                            assertFastDatagrams(story, request, UdpRows.unchecked(story.udp(TARGET, CLIENT)));
                        })
                        .in(Family.V4),
                row("sends a UDP checksum of zero as 0xffff", story -> {
                    Packet request = story.udp(CLIENT, VIP);
                    Packet reply = story.udp(TARGET, CLIENT);
                    assertFastDatagrams(
                            story,
                            UdpRows.summingToZero(request, request.toward(TARGET)),
                            UdpRows.summingToZero(reply, reply.outOf(VIP)));
                }),
                row("leaves invalid frames to TC at each step of a connection", story -> {
                    story.handshake(OTHER_CLIENT, VIP, TARGET);
                    Packet syn = story.syn(CLIENT, VIP);
                    assertInvalidCopiesPass(story, Side.CLIENTS, syn);
                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                    assertInvalidCopiesPass(story, Side.SERVERS, story.synAck(TARGET, CLIENT));
                    story.answers(story.synAck(TARGET, CLIENT));
                    Packet ack = story.tcp(CLIENT, VIP, ACK);
                    assertInvalidCopiesPass(story, Side.CLIENTS, ack);
                    Step last = story.client(ack).counting(Count.HANDSHAKES);
                    last.confirming(TARGET).sent(story.forwarded(ack));
                    assertInvalidCopiesPass(story, Side.CLIENTS, ack);
                    assertInvalidCopiesPass(story, Side.SERVERS, story.tcp(TARGET, CLIENT, ACK));
                }),
                row("leaves invalid frames for a :per-datagram listener to TC", story -> {
                    PoolRows.pool(story, PerDatagramRows.TURNS, TARGET);
                    story.asks(story.udp(OTHER_CLIENT, VIP));
                    assertInvalidCopiesPass(story, Side.CLIENTS, story.udp(CLIENT, VIP));
                }));
    }

    private static Row directReturn(DirectWay way) {
        return row("forwards a connection with direct return, " + way, story -> {
            Direct direct = Direct.of(story, way);
            direct.connects(OTHER_CLIENT, TARGET);
            assertFast(story, () -> {
                direct.connects(CLIENT, TARGET);
                direct.reaches(TARGET, story.tcp(CLIENT, VIP, ACK));
            });
        });
    }

    private static Row row(String sentence, Consumer<Story> test) {
        return Row.of("the fast path " + sentence, test).at(Hook.XDP);
    }

    private static void assertFastConnection(Story story) {
        story.handshake(OTHER_CLIENT, VIP, TARGET);
        assertFast(story, () -> {
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, ACK));
            story.answers(story.tcp(TARGET, CLIENT, ACK));
        });
    }

    private static void assertFastDatagrams(Story story, Packet request, Packet reply) {
        story.exchange();
        story.answers(story.udp(TARGET, CLIENT));
        assertFast(story, () -> {
            story.asks(request);
            story.answers(reply);
        });
    }

    /** Makes several invalid copies of a valid packet. XDP must pass each copy to the kernel unchanged. */
    private static void assertInvalidCopiesPass(Story story, Side side, Packet valid) {
        shareNextHops(story.path().objects().map(MapShape.TARGET_COUNTERS));
        byte[] truncated = Arrays.copyOf(valid.frame(), valid.frame().length - 1);
        byte[] expired = valid.withHops(1).frame();
        byte[] otherHost = valid.with(new Mac(0x0200_0000_ffffL), valid.from()).frame();
        byte[] wrongIpVersion = valid.frame();
        wrongIpVersion[14] ^= 0x20;
        for (byte[] frame : List.of(truncated, expired, otherHost, wrongIpVersion)) {
            TestRun.Result result = story.path().hand(Hook.XDP, side, frame, 0);
            assertThat(Hook.XDP.verdict(result.action())).isEqualTo(Hook.Verdict.PASSED);
            assertThat(result.packet()).isEqualTo(frame);
        }
    }

    private static void assertFast(Story story, Runnable packets) {
        assertThat(usesSlowPath(story, packets))
                .as("a packet took the slow path")
                .isFalse();
    }

    /**
     * Whether any of the packets takes the slow path. Only the slow path writes {@code scratch->rewrite}, so this
     * method checks whether that field changes.
     */
    private static boolean usesSlowPath(Story story, Runnable packets) {
        shareNextHops(story.path().objects().map(MapShape.TARGET_COUNTERS));
        BpfMap scratch = story.path().objects().map(MapShape.SCRATCH);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment before = arena.allocate(scratch.valueSize(), 8).fill(DataPath.POISON);
            scratch.update(Installation.number(0, arena), before);
            story.path().withoutPoison(packets);
            return ofEachCpu(scratch, scratch.element(arena))
                    .anyMatch(after -> REWRITE.slice(after, 0).mismatch(REWRITE.slice(before, 0)) >= 0);
        }
    }

    /**
     * Copies each target's most recently cached next hop to all CPUs. The cache is per CPU, and the test thread may
     * move between CPUs.
     */
    private static void shareNextHops(BpfMap counters) {
        TargetArrays.rewrite(
                counters,
                value -> ofEachCpu(counters, value)
                        .max(Comparator.comparingLong(cpu -> GENERATION.get(HOP.slice(cpu, 0))))
                        .ifPresent(cached -> ofEachCpu(counters, value).forEach(cpu -> {
                            HOP.slice(cpu, 0).copyFrom(HOP.slice(cached, 0));
                            HOP_CHECKED.set(cpu, HOP_CHECKED.get(cached));
                        })));
    }

    private static Stream<MemorySegment> ofEachCpu(BpfMap map, MemorySegment value) {
        return IntStream.range(0, Cpus.possible()).mapToObj(cpu -> value.asSlice((long) cpu * map.cpuStride()));
    }
}
