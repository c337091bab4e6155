package io.weir.packet;

import static io.weir.packet.ProxyProtocolRows.DATA;
import static io.weir.packet.ProxyProtocolRows.EMPTY;
import static io.weir.packet.ProxyProtocolRows.FIRST_SEQ;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.TestRun;
import io.weir.model.IpAddress.Family;
import io.weir.packet.ProxyProtocolRows.ProxiedConnection;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests the queue for packets that arrive too early. An IP fragment waits there for the first fragment of its datagram.
 * A TCP segment waits there until the target has acknowledged the PROXY header.
 */
@KernelTest
class WaitQueueTest extends PacketNamespaceTest {

    private static final int FRAGMENT_BYTES = 512;
    private static final int QUEUE_CAPACITY = 512;

    private static final int TC_ACT_REDIRECT = 7;

    private static final int TC_ACT_SHOT = 2;

    /** The offset of cb[3] in struct __sk_buff. cb[3] holds the time when a fragment was queued. */
    private static final int QUEUED_AT_OFFSET = 60;

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_out_of_order_fragment_is_queued_until_the_first_fragment_arrives(Family family) {
        runWithQueue(family, script -> {
            List<Packet> fragments = script.udp(CLIENT, VIP, 1400).fragments(FRAGMENT_BYTES);
            List<Packet> expected =
                    script.udp(CLIENT, VIP, 1400).withDestination(TARGET).fragments(FRAGMENT_BYTES);
            TestRun.Result queued = script.path().runProgram(Hook.INGRESS, Side.CLIENTS, frame(fragments, 1), 0);
            assertThat(queued.action()).isEqualTo(TC_ACT_REDIRECT);
            assertThat(queued.packet()).as("the queued fragment is unchanged").isEqualTo(frame(fragments, 1));
            queued = recirculate(script, queued);
            queued = recirculate(script, queued);
            assertThat(queueLength(script)).isEqualTo(1);

            script.fromClient(fragments.getFirst()).sent(expected.getFirst().routed(Side.SERVERS, TARGET));
            assertThat(recirculate(script, queued).packet()).isEqualTo(frame(fragments, 1));
            assertThat(queueLength(script))
                    .as("segments in the queue after the release")
                    .isZero();
            script.fromClient(fragments.get(1)).sent(expected.get(1).routed(Side.SERVERS, TARGET));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void fragments_stop_waiting_for_a_missing_first_fragment_after_a_timeout(Family family) {
        runWithQueue(family, script -> {
            List<Packet> fragments = script.udp(CLIENT, VIP, 1400).fragments(FRAGMENT_BYTES);
            TestRun.Result queued = script.path().runProgram(Hook.INGRESS, Side.CLIENTS, frame(fragments, 1), 0);
            backdate(queued);
            recirculate(script, queued);
            assertThat(queueLength(script)).isZero();
            // After the timeout, Weir queues no more fragments of this datagram.
            script.fromClient(fragments.get(1)).passed(Reason.FRAGMENT_UNKNOWN);
            script.fromClient(fragments.get(2)).passed(Reason.FRAGMENT_UNKNOWN);

            script.fromClient(fragments.getFirst())
                    .sent(script.udp(CLIENT, VIP, 1400)
                            .withDestination(TARGET)
                            .fragments(FRAGMENT_BYTES)
                            .getFirst()
                            .routed(Side.SERVERS, TARGET));
            assertThat(script.path()
                            .process(Hook.INGRESS, Side.CLIENTS, frame(fragments, 2), 0)
                            .verdict())
                    .as("a later fragment, after the first fragment arrived late")
                    .isEqualTo(Hook.Verdict.SENT);
            assertThat(queueLength(script)).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_full_fragment_queue_is_reset_only_after_a_period_of_inactivity(Family family) {
        runWithQueue(family, script -> {
            Packet datagram = script.udp(CLIENT, VIP, 1400);
            for (int i = 0; i < QUEUE_CAPACITY; i++) {
                Packet fragment =
                        datagram.withIdentification(i).fragments(FRAGMENT_BYTES).get(1);
                assertThat(script.path()
                                .process(Hook.INGRESS, Side.CLIENTS, fragment.frame(), 0)
                                .verdict())
                        .isEqualTo(Hook.Verdict.SENT);
            }
            Packet fragment = datagram.withIdentification(QUEUE_CAPACITY)
                    .fragments(FRAGMENT_BYTES)
                    .get(1);
            script.fromClient(fragment).passed(Reason.FRAGMENT_UNKNOWN);
            assertThat(queueLength(script)).isEqualTo(QUEUE_CAPACITY);

            backdateQueue(script);
            script.fromClient(fragment).queued();
            assertThat(queueLength(script))
                    .as("queue length after the old fragments were presumed lost")
                    .isEqualTo(1);
        });
    }

    /** Queues two segments. One times out and is dropped, and the other is released by the target's ACK. */
    @ParameterizedTest
    @EnumSource(Family.class)
    void client_data_is_queued_until_the_target_acknowledges_the_proxy_header(Family family) {
        runWithQueue(family, script -> {
            ProxiedConnection connection =
                    ProxiedConnection.v2(script).sendSyn().sendSynAck().expectHeader(ACK, EMPTY);
            byte[] second =
                    connection.request(ACK, FIRST_SEQ + 1000, EMPTY, DATA).frame();
            TestRun.Result queued =
                    recirculate(script, script.path().runProgram(Hook.INGRESS, Side.CLIENTS, second, 0));
            TestRun.Result expired = script.path().runProgram(Hook.INGRESS, Side.CLIENTS, second, 0);
            assertThat(queueLength(script)).isEqualTo(2);

            backdate(expired);
            assertThat(poll(script, expired).action()).isEqualTo(TC_ACT_SHOT);
            assertThat(queueLength(script)).isEqualTo(1);

            connection.acknowledgeHeader();
            assertThat(recirculate(script, queued).packet()).isEqualTo(second);
            assertThat(queueLength(script))
                    .as("segments in the queue after the release")
                    .isZero();
        });
    }

    /** Makes a packet look as if it had waited for a second. */
    private static void backdate(TestRun.Result queued) {
        MemorySegment context = MemorySegment.ofArray(queued.context());
        context.set(
                JAVA_INT.withByteAlignment(1),
                QUEUED_AT_OFFSET,
                context.get(JAVA_INT.withByteAlignment(1), QUEUED_AT_OFFSET) - Setup.HZ);
    }

    /** Makes the fragment queue look idle for two seconds. */
    private static void backdateQueue(PacketScript script) {
        try (Arena arena = Arena.ofConfined()) {
            BpfMap queues = script.path().objects().map(MapShape.WAITING_LINES);
            MemorySegment queue = NodeAbi.WaitingLine.LAYOUT.allocate(arena);
            queues.lookup(SetupWriter.intSegment(0, arena), queue);
            NodeAbi.WaitingLine.SEEN.set(queue, NodeAbi.WaitingLine.SEEN.getInt(queue) - 2 * Setup.HZ);
            queues.update(SetupWriter.intSegment(0, arena), queue);
        }
    }

    private static byte[] frame(List<Packet> fragments, int index) {
        return fragments.get(index).frame();
    }

    /**
     * Simulates one round of waiting. Weir delays a packet by looping it through a veth pair, where a BPF program
     * examines it. This method runs that program once, and expects TC_ACT_REDIRECT.
     */
    private static TestRun.Result recirculate(PacketScript script, TestRun.Result before) {
        TestRun.Result after = poll(script, before);
        assertThat(after.action()).isEqualTo(TC_ACT_REDIRECT);
        return after;
    }

    private static TestRun.Result poll(PacketScript script, TestRun.Result before) {
        return TestRun.packet(before.packet())
                .withContext(before.context())
                .run(script.path().objects().program(BpfObjects.WAIT));
    }

    private static int queueLength(PacketScript script) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment queue = NodeAbi.WaitingLine.LAYOUT.allocate(arena);
            script.path().objects().map(MapShape.WAITING_LINES).lookup(SetupWriter.intSegment(0, arena), queue);
            return NodeAbi.WaitingLine.FRAGMENTS.getInt(queue);
        }
    }

    private static void runWithQueue(Family family, Consumer<PacketScript> test) {
        run(family, Hook.INGRESS, Row.DEFAULT_CAPACITY, script -> {
            script.path().enableFragmentQueue();
            test.accept(script);
        });
    }
}
