package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.flows.HalfOpenTargets;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.AdoptedFlows;
import io.weir.dataplane.upgrade.OldFlow;
import io.weir.engine.image.Write;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Endpoint;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.testing.KernelTest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests counting the flows of a target. A removed target's map index can be reused only when that count is zero. */
@KernelTest
class HalfOpenTargetsTest {

    private static final Endpoint TARGET = Endpoint.of("10.0.0.7", 8080);

    private final Path pinPath =
            Path.of("/sys/fs/bpf/weirtest-ho-" + ProcessHandle.current().pid());
    private final Settings settings = Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(1000);

    private KernelDataplane dataplane;
    private Map<String, BpfMap> maps = Map.of();

    @BeforeEach
    void openDataplane() {
        dataplane = KernelDataplane.open(settings, StubPrograms.files(), Set.of());
        dataplane.apply(new Write.PutTarget(7, TARGET));
        maps = MapSets.open(pinPath.resolve(Abi.HASH));
    }

    @AfterEach
    void cleanUp() {
        try (var _ = dataplane) {
            maps.values().forEach(BpfMap::close);
        } finally {
            Detach.everythingUnder(pinPath);
        }
    }

    @Test
    void half_open_flow_is_counted_for_its_target_and_proxy() {
        put(halfOpen(40000, Protocol.UDP, FlowState.UDP_NEW, OldFlow.Translation.NONE));

        assertThat(dataplane.flowsOn(7)).isEqualTo(1);
        assertThat(dataplane.flowsOn(8)).isZero();
        assertThat(dataplane.flowsOn(3, 7)).isEqualTo(1);
        assertThat(dataplane.flowsOn(4, 7)).isZero();
        assertSlowScansAreThrottled();
    }

    /**
     * With direct server return (DSR), even a stray non-SYN packet creates a flow. Such a flow may not be a real
     * connection, so it must not delay a drain.
     */
    @Test
    void stray_dsr_packets_do_not_delay_a_drain() {
        var dsr = new OldFlow.Translation(FlowAbi.MODE_DSR, FlowAbi.SOURCE_NONE, 0, 0, 0);
        put(
                halfOpen(40001, Protocol.TCP, FlowState.PICKED_UP, dsr),
                halfOpen(40002, Protocol.TCP, FlowState.PICKED_UP_FIN, dsr),
                halfOpen(40003, Protocol.TCP, FlowState.SYN_SENT, dsr),
                halfOpen(40004, Protocol.TCP, FlowState.PICKED_UP, OldFlow.Translation.NONE));

        assertThat(countAfterIdleTime(Duration.ZERO)).isEqualTo(2);
        assertThat(dataplane.flowsOn(7))
                .as("the flows that use the target's index")
                .isEqualTo(4);
    }

    @Test
    void a_stalled_proxy_protocol_handshake_delays_a_drain_by_at_most_30_seconds() {
        var proxyProtocol = new OldFlow.Translation(FlowAbi.MODE_PROXY_V2, FlowAbi.SOURCE_NONE, 0, 0, 0);
        put(
                halfOpen(40001, Protocol.TCP, FlowState.SYN_RECEIVED, proxyProtocol),
                halfOpen(40002, Protocol.TCP, FlowState.GUEST, proxyProtocol));

        assertThat(countAfterIdleTime(Duration.ofSeconds(29))).isEqualTo(2);
        assertThat(countAfterIdleTime(Duration.ofSeconds(31))).isEqualTo(1);
    }

    private void put(OldFlow... flows) {
        AdoptedFlows.put(pinPath.resolve(Abi.HASH), List.of(flows));
    }

    private HalfOpenTargets halfOpenTargets(LongSupplier jiffies, LongSupplier nanoseconds) {
        return new HalfOpenTargets(maps::get, Jiffies.FASTEST, jiffies, nanoseconds);
    }

    /** Counts the half-open flows as if they had been idle for the given duration. */
    private long countAfterIdleTime(Duration idle) {
        long[] lastSeenJiffies = {0};
        FlowTable.walkRecords(maps.get(MapShape.FLOWS), stored -> {
            lastSeenJiffies[0] = stored.get(FlowAbi.Flow.SEEN);
            return true;
        });
        long now = lastSeenJiffies[0] + Jiffies.FASTEST.of(idle);
        return halfOpenTargets(() -> now, System::nanoTime).count(3, 7);
    }

    private void assertSlowScansAreThrottled() {
        // A slow scan (2 s) blocks further scans until 22 s. The four calls of count() return:
        // 1. at 0 s, the result of a scan (0)
        // 2. at 2 s, the cached result (0)
        // 3. at 21 s, an estimate (1), because the cache has expired
        // 4. at 22 s, the result of a new scan (0)
        Iterator<Long> seconds = List.of(0L, 0L, 2L, 2L, 21L, 22L, 24L).iterator();
        HalfOpenTargets slow = halfOpenTargets(() -> 0, () -> seconds.next() * 1_000_000_000L);
        assertThat(LongStream.generate(() -> slow.count(4, 7)).limit(4)).containsExactly(0L, 0L, 1L, 0L);
        assertThat(seconds).isExhausted();
    }

    /** Returns a flow that has seen no reply yet and belongs to the proxy with number 3. */
    private static OldFlow halfOpen(
            int clientPort, Protocol protocol, FlowState state, OldFlow.Translation translation) {
        OldFlow flow = AdoptedFlows.flow("192.0.2.1", clientPort, TARGET, 7, 0);
        return new OldFlow(
                flow.client(),
                flow.vip(),
                flow.target(),
                protocol.number(),
                state,
                0,
                0,
                3,
                7,
                0,
                0,
                0,
                0,
                OldFlow.NO_TOTALS,
                translation,
                0);
    }
}
