package io.weir.packet;

import static io.weir.packet.ProxyProtocolRows.DATA;
import static io.weir.packet.ProxyProtocolRows.FIRST;
import static io.weir.packet.ProxyProtocolRows.NOTHING;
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
import io.weir.packet.ProxyProtocolRows.Headed;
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
class WaitingTest extends SurroundedTest {

    private static final int PIECE = 512;
    private static final int MOST = 512;

    private static final int SENT = 7;

    private static final int DROPPED = 2;

    /** The offset of cb[3] in struct __sk_buff. cb[3] holds the time when a fragment was queued. */
    private static final int SINCE = 60;

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_out_of_order_fragment_is_queued_until_the_first_fragment_arrives(Family family) {
        runWithQueue(family, story -> {
            List<Packet> pieces = story.udp(CLIENT, VIP, 1400).pieces(PIECE);
            List<Packet> expected = story.udp(CLIENT, VIP, 1400).toward(TARGET).pieces(PIECE);
            TestRun.Result waiting = story.path().hand(Hook.INGRESS, Side.CLIENTS, frame(pieces, 1), 0);
            assertThat(waiting.action()).isEqualTo(SENT);
            assertThat(waiting.packet()).as("the queued fragment is unchanged").isEqualTo(frame(pieces, 1));
            waiting = round(story, waiting);
            waiting = round(story, waiting);
            assertThat(waiting(story)).isEqualTo(1);

            story.client(pieces.getFirst()).sent(expected.getFirst().routed(Side.SERVERS, TARGET));
            assertThat(round(story, waiting).packet()).isEqualTo(frame(pieces, 1));
            assertThat(waiting(story))
                    .as("segments in the queue after the release")
                    .isZero();
            story.client(pieces.get(1)).sent(expected.get(1).routed(Side.SERVERS, TARGET));
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_fragment_is_not_queued_if_another_fragment_of_its_datagram_has_timed_out(Family family) {
        runWithQueue(family, story -> {
            List<Packet> pieces = story.udp(CLIENT, VIP, 1400).pieces(PIECE);
            TestRun.Result waiting = story.path().hand(Hook.INGRESS, Side.CLIENTS, frame(pieces, 1), 0);
            backdate(waiting);
            round(story, waiting);
            assertThat(waiting(story)).isZero();
            story.client(pieces.get(1)).passed(Reason.FRAGMENT_UNKNOWN);
            story.client(pieces.get(2)).passed(Reason.FRAGMENT_UNKNOWN);

            story.client(pieces.getFirst())
                    .sent(story.udp(CLIENT, VIP, 1400)
                            .toward(TARGET)
                            .pieces(PIECE)
                            .getFirst()
                            .routed(Side.SERVERS, TARGET));
            assertThat(story.path()
                            .pass(Hook.INGRESS, Side.CLIENTS, frame(pieces, 2), 0)
                            .verdict())
                    .as("a later fragment, after the first fragment arrived late")
                    .isEqualTo(Hook.Verdict.SENT);
            assertThat(waiting(story)).isZero();
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_full_fragment_queue_accepts_fragments_again_only_after_a_period_of_inactivity(Family family) {
        runWithQueue(family, story -> {
            Packet datagram = story.udp(CLIENT, VIP, 1400);
            for (int i = 0; i < MOST; i++) {
                Packet piece = datagram.withIdentification(i).pieces(PIECE).get(1);
                assertThat(story.path()
                                .pass(Hook.INGRESS, Side.CLIENTS, piece.frame(), 0)
                                .verdict())
                        .isEqualTo(Hook.Verdict.SENT);
            }
            Packet piece = datagram.withIdentification(MOST).pieces(PIECE).get(1);
            story.client(piece).passed(Reason.FRAGMENT_UNKNOWN);
            assertThat(waiting(story)).isEqualTo(MOST);

            beSilent(story);
            story.client(piece).waiting();
            assertThat(waiting(story)).as("queue length after the old fragments were presumed lost").isEqualTo(1);
        });
    }

    /** Also checks that a segment is dropped if it stays in the queue too long. */
    @ParameterizedTest
    @EnumSource(Family.class)
    void client_data_is_queued_until_the_target_acknowledges_the_proxy_header(Family family) {
        runWithQueue(family, story -> {
            Headed headed = Headed.v2(story).begins().isAccepted().sendsHeader(ACK, NOTHING);
            byte[] second = headed.request(ACK, FIRST + 1000, NOTHING, DATA).frame();
            TestRun.Result waiting = round(story, story.path().hand(Hook.INGRESS, Side.CLIENTS, second, 0));
            TestRun.Result late = story.path().hand(Hook.INGRESS, Side.CLIENTS, second, 0);
            assertThat(waiting(story)).isEqualTo(2);

            backdate(late);
            assertThat(poll(story, late).action()).isEqualTo(DROPPED);
            assertThat(waiting(story)).isEqualTo(1);

            headed.isAcknowledged();
            assertThat(round(story, waiting).packet()).isEqualTo(second);
            assertThat(waiting(story))
                    .as("segments in the queue after the release")
                    .isZero();
        });
    }

    /** Makes a packet look as if it had waited for a second. */
    private static void backdate(TestRun.Result waiting) {
        MemorySegment context = MemorySegment.ofArray(waiting.context());
        context.set(JAVA_INT.withByteAlignment(1), SINCE, context.get(JAVA_INT.withByteAlignment(1), SINCE) - Setup.HZ);
    }

    /**
     * Backdates the fragment queue's last activity by two seconds, so that the data path considers its fragments lost.
     */
    private static void beSilent(Story story) {
        try (Arena arena = Arena.ofConfined()) {
            BpfMap lines = story.path().objects().map(MapShape.WAITING_LINES);
            MemorySegment line = NodeAbi.WaitingLine.LAYOUT.allocate(arena);
            lines.lookup(Installation.number(0, arena), line);
            NodeAbi.WaitingLine.SEEN.set(line, NodeAbi.WaitingLine.SEEN.getInt(line) - 2 * Setup.HZ);
            lines.update(Installation.number(0, arena), line);
        }
    }

    private static byte[] frame(List<Packet> pieces, int index) {
        return pieces.get(index).frame();
    }

    /**
     * A packet waits by circling through a veth pair, and a BPF program examines it in each round. This method
     * simulates one round, and asserts that the program redirects the packet.
     */
    private static TestRun.Result round(Story story, TestRun.Result before) {
        TestRun.Result after = poll(story, before);
        assertThat(after.action()).isEqualTo(SENT);
        return after;
    }

    private static TestRun.Result poll(Story story, TestRun.Result before) {
        return TestRun.packet(before.packet())
                .withContext(before.context())
                .on(story.path().objects().program(BpfObjects.WAIT));
    }

    private static int waiting(Story story) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment line = NodeAbi.WaitingLine.LAYOUT.allocate(arena);
            story.path().objects().map(MapShape.WAITING_LINES).lookup(Installation.number(0, arena), line);
            return NodeAbi.WaitingLine.FRAGMENTS.getInt(line);
        }
    }

    private static void runWithQueue(Family family, Consumer<Story> test) {
        run(family, Hook.INGRESS, Row.ROOMY, story -> {
            story.path().openLine();
            test.accept(story);
        });
    }
}
