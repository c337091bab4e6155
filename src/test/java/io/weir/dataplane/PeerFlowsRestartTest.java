// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.dataplane.upgrade.Takeover;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.flow.FlowCopies;
import io.weir.flow.FlowRecord;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Settings;
import io.weir.model.TranslatedSource;
import io.weir.stats.EventSource;
import io.weir.stats.RawEvent;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests replicated flows across a restart and a resize of the flow table. */
@KernelTest
class PeerFlowsRestartTest extends PeerFlowsFixture {

    /** A flow's TCP sequence number offsets must survive a restart, a failover and a resize of the flow table. */
    @Test
    void a_replicated_flow_keeps_its_tcp_sequence_offsets() {
        Optional<Flow.Splice> splice = Optional.of(new Flow.Splice(0xfedcba98, 0xc8));
        try (KernelDataplane first = open(100)) {
            KernelReplicaTable replicas = first.replicas(() -> PROXIES);
            replicas.put(PEER, List.of(FlowCopies.withSplice(flow(1), splice)));
        }
        try (KernelDataplane second = open(100);
                EventSource source = second.events()) {
            KernelReplicaTable replicas = second.replicas(() -> PROXIES);
            second.apply(new Write.PutParameters(new Image.Parameters(Settings.Timeouts.DEFAULT, true, false, 0)));
            assertThat(replicas.claim(PEER, flow -> flow.splice().equals(splice)))
                    .isEqualTo(1);
            List<RawEvent> events = new ArrayList<>();
            source.read(events::add, 10);
            assertThat(events).extracting(RawEvent::splice).containsExactly(splice);
        }
        try (KernelDataplane larger = open(10 * FLOWS)) {
            assertThat(larger.ownFlows(() -> PROXIES).find(flow(1)).flatMap(FlowRecord::splice))
                    .isEqualTo(splice);
        }
    }

    @Test
    void replicated_flows_survive_a_restart_and_a_resize_of_the_flow_table() {
        NodeId otherPeer = new NodeId("x".repeat(64));
        long tableId;
        try (KernelDataplane before = open(100)) {
            KernelReplicaTable replicas = before.replicas(() -> PROXIES);
            replicas.setTableId(PEER, -4711);
            replicas.put(PEER, List.of(flow(0), flow(1)));
            replicas.put(otherPeer, List.of(flow(2)));
            tableId = before.ownFlows(() -> PROXIES).tableId();
            assertThat(replicas.capacity()).isEqualTo(100);
        }
        assertThat(replicaCount()).isEqualTo(3);
        try (KernelDataplane after = open(100)) {
            KernelReplicaTable replicas = after.replicas(() -> PROXIES);
            assertThat(after.ownFlows(() -> PROXIES).tableId()).isEqualTo(tableId);
            assertThat(replicas.owners()).containsExactly(PEER, otherPeer);
            assertThat(replicas.count(PEER)).isEqualTo(2);
            assertThat(replicas.tableId(PEER)).hasValue(-4711);
            assertThat(replicas.tableId(otherPeer)).isEmpty();
            replicas.put(new NodeId("new"), List.of(flow(3)));
            assertThat(replicas.claim(PEER, flow -> true)).isEqualTo(2);
            assertThat(replicas.owners()).containsExactly(new NodeId("new"), otherPeer);
        }
        // Restart with a higher connection limit, so that the flows move to a larger table. The limit must be much
        // higher, because all small limits result in the same minimum table size.
        try (KernelDataplane larger = open(10 * FLOWS)) {
            KernelReplicaTable replicas = larger.replicas(() -> PROXIES);
            assertThat(replicas.capacity()).isEqualTo(10 * FLOWS);
            assertThat(larger.ownFlows(() -> PROXIES).tableId()).isEqualTo(tableId);
            assertThat(replicas.size()).isEqualTo(2);
            assertThat(replicas.count(otherPeer)).isEqualTo(1);
            assertThat(replicas.put(PEER, List.of(flow(4))).stored()).isEqualTo(1);
            assertThat(replicas.size()).isEqualTo(3);
        }
    }

    @Test
    void resizing_the_table_preserves_replicated_flows() {
        List<FlowRecord> sent = List.of(
                flow(0),
                FlowCopies.withSplice(flow(1), Optional.of(new Flow.Splice(0xfedcba98, 0xc8))),
                FlowCopies.withSource(
                        flow(2),
                        Optional.of(new TranslatedSource(new Flow.Peer(IpAddress.parse("10.0.0.9"), 20_000), false))));
        try (KernelDataplane before = open(100)) {
            before.replicas(() -> PROXIES).put(PEER, sent);
        }
        try (KernelDataplane larger = open(10 * FLOWS)) {
            List<FlowRecord> copied = new ArrayList<>();
            assertThat(larger.replicas(() -> PROXIES).claim(PEER, copied::add)).isEqualTo(3);
            assertThat(copied)
                    .usingRecursiveFieldByFieldElementComparatorIgnoringFields("ageMillis", "idleMillis")
                    .containsExactlyInAnyOrderElementsOf(sent)
                    .allSatisfy(
                            flow -> assertThat(flow.age()).isBetween(Duration.ofSeconds(119), Duration.ofMinutes(4)));
        }
    }

    @Test
    void a_flow_can_fail_over_while_the_table_is_resized() {
        try (KernelDataplane before = open(100)) {
            KernelReplicaTable oldReplicas = before.replicas(() -> PROXIES);
            oldReplicas.put(PEER, List.of(flow(1), flow(2)));
            LoadedPrograms.Options options =
                    new LoadedPrograms.Options(StubPrograms.files(), TcHook.Kind.ofKernel(), Set.of(), step -> {
                        if (step == Takeover.Step.COPIED) {
                            assertThat(oldReplicas.claim(
                                            PEER, flow -> flow.client().equals(flow(1).client())))
                                    .isEqualTo(1);
                        }
                    });
            try (KernelDataplane larger = KernelDataplane.open(settings(10 * FLOWS), options)) {
                assertThat(larger.ownFlows(() -> PROXIES).find(flow(1))).isPresent();
                assertThat(larger.ownFlows(() -> PROXIES).find(flow(2))).isEmpty();
                assertThat(larger.replicas(() -> PROXIES).count(PEER)).isEqualTo(1);
            }
        }
    }

    /** Also checks that a restart without clustering drops the replicated flows of all peers. */
    @Test
    void replicated_flows_of_an_unknown_peer_are_dropped_at_startup() {
        try (KernelDataplane before = open(100);
                BpfMap owners = BpfMap.open(pin(MapShape.SHADOW_OWNERS));
                Arena arena = Arena.ofConfined()) {
            KernelReplicaTable replicas = before.replicas(() -> PROXIES);
            replicas.put(PEER, List.of(flow(0), flow(1)));
            replicas.put(new NodeId("another"), List.of(flow(2)));
            owners.update(
                    arena.allocateFrom(ValueLayout.JAVA_INT, 1), FlowCommandAbi.ShadowOwner.LAYOUT.allocate(arena));
        }
        try (KernelDataplane after = open(100)) {
            KernelReplicaTable replicas = after.replicas(() -> PROXIES);
            assertThat(replicas.owners()).containsExactly(new NodeId("another"));
            assertThat(replicas.size()).isEqualTo(1);
            assertThat(replicaCount()).isEqualTo(1);
            replicas.put(PEER, List.of(flow(0), flow(1)));
        }

        Settings standalone = Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(100);
        try (KernelDataplane _ = KernelDataplane.open(standalone, StubPrograms.files(), Set.of())) {
            assertThat(replicaCount()).as("without a cluster").isZero();
        }
        try (KernelDataplane restarted = open(100)) {
            KernelReplicaTable replicas = restarted.replicas(() -> PROXIES);
            assertThat(replicas.size()).isZero();
            assertThat(replicas.owners()).isEmpty();
        }
    }

    /** Returns the number of replicas in the flow table. */
    private int replicaCount() {
        int[] count = {0};
        try (BpfMap flows = BpfMap.open(pin(MapShape.FLOWS))) {
            FlowTable.walkRecords(flows, stored -> {
                count[0] += stored.state() == FlowState.SHADOWED ? 1 : 0;
                return true;
            });
        }
        return count[0];
    }

    private Path pin(String map) {
        return pinPath.resolve(Abi.HASH).resolve(map);
    }
}
