// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.AbiCheck;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.flows.ShadowTable;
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

    /** The offsets must survive a restart, a failover and a resize of the flow table. */
    @Test
    void a_replicated_flow_keeps_its_tcp_sequence_offsets() {
        Optional<Flow.Splice> splice = Optional.of(new Flow.Splice(0xfedcba98, 0xc8));
        try (KernelDataplane first = open(100)) {
            ShadowTable shadows = first.shadows(() -> PROXIES);
            shadows.put(PEER, List.of(FlowCopies.withSplice(flow(1), splice)));
        }
        try (KernelDataplane second = open(100);
                EventSource source = second.events()) {
            ShadowTable shadows = second.shadows(() -> PROXIES);
            second.apply(new Write.PutParameters(new Image.Parameters(Settings.Timeouts.DEFAULT, true, false, 0)));
            assertThat(shadows.claim(PEER, flow -> flow.splice().equals(splice)))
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
        NodeId another = new NodeId("x".repeat(64));
        long table;
        try (KernelDataplane before = open(100)) {
            ShadowTable shadows = before.shadows(() -> PROXIES);
            shadows.noteTable(PEER, -4711);
            shadows.put(PEER, List.of(flow(0), flow(1)));
            shadows.put(another, List.of(flow(2)));
            table = before.ownFlows(() -> PROXIES).table();
            assertThat(shadows.capacity()).isEqualTo(100);
        }
        assertThat(shadows()).isEqualTo(3);
        try (KernelDataplane after = open(100)) {
            ShadowTable shadows = after.shadows(() -> PROXIES);
            assertThat(after.ownFlows(() -> PROXIES).table()).isEqualTo(table);
            assertThat(shadows.owners()).containsExactly(PEER, another);
            assertThat(shadows.count(PEER)).isEqualTo(2);
            assertThat(shadows.table(PEER)).hasValue(-4711);
            assertThat(shadows.table(another)).isEmpty();
            shadows.put(new NodeId("new"), List.of(flow(3)));
            assertThat(shadows.claim(PEER, flow -> true)).isEqualTo(2);
            assertThat(shadows.owners()).containsExactly(new NodeId("new"), another);
        }
        // Restart with a higher connection limit, so that the flows move to a larger table. The limit must be much
        // higher, because all small limits result in the same minimum table size.
        try (KernelDataplane larger = open(10 * FLOWS)) {
            ShadowTable shadows = larger.shadows(() -> PROXIES);
            assertThat(shadows.capacity()).isEqualTo(10 * FLOWS);
            assertThat(larger.ownFlows(() -> PROXIES).table()).isEqualTo(table);
            assertThat(shadows.size()).isEqualTo(2);
            assertThat(shadows.count(another)).isEqualTo(1);
            assertThat(shadows.put(PEER, List.of(flow(4))).stored()).isEqualTo(1);
            assertThat(shadows.size()).isEqualTo(3);
        }
    }

    @Test
    void replicas_keep_their_translation_and_age_when_the_flow_table_is_resized() {
        List<FlowRecord> sent = List.of(
                flow(0),
                FlowCopies.withSplice(flow(1), Optional.of(new Flow.Splice(0xfedcba98, 0xc8))),
                FlowCopies.withSource(
                        flow(2),
                        Optional.of(new TranslatedSource(new Flow.Peer(IpAddress.parse("10.0.0.9"), 20_000), false))));
        try (KernelDataplane before = open(100)) {
            before.shadows(() -> PROXIES).put(PEER, sent);
        }
        try (KernelDataplane larger = open(10 * FLOWS)) {
            List<FlowRecord> copied = new ArrayList<>();
            assertThat(larger.shadows(() -> PROXIES).claim(PEER, copied::add)).isEqualTo(3);
            assertThat(copied)
                    .usingRecursiveFieldByFieldElementComparatorIgnoringFields("ageMillis", "idleMillis")
                    .containsExactlyInAnyOrderElementsOf(sent)
                    .allSatisfy(
                            flow -> assertThat(flow.age()).isBetween(Duration.ofSeconds(119), Duration.ofMinutes(4)));
        }
    }

    @Test
    void a_node_keeps_a_flow_that_it_takes_over_from_a_peer_during_a_table_resize() {
        try (KernelDataplane before = open(100)) {
            ShadowTable old = before.shadows(() -> PROXIES);
            old.put(PEER, List.of(flow(1), flow(2)));
            LoadedPrograms.Options options =
                    new LoadedPrograms.Options(StubPrograms.files(), TcHook.Kind.ofKernel(), Set.of(), step -> {
                        if (step == Takeover.Step.COPIED) {
                            assertThat(old.claim(PEER, flow -> flow.client().equals(flow(1).client())))
                                    .isEqualTo(1);
                        }
                    });
            try (KernelDataplane larger = KernelDataplane.open(settings(10 * FLOWS), options)) {
                assertThat(larger.ownFlows(() -> PROXIES).find(flow(1))).isPresent();
                assertThat(larger.ownFlows(() -> PROXIES).find(flow(2))).isEmpty();
                assertThat(larger.shadows(() -> PROXIES).count(PEER)).isEqualTo(1);
            }
        }
    }

    /**
     * Also tests a restart with clustering disabled. The node then knows no peers, so it must drop all replicated
     * flows.
     */
    @Test
    void replicated_flows_of_an_unknown_peer_are_dropped_at_startup() {
        try (KernelDataplane before = open(100);
                BpfMap owners = BpfMap.open(pin(MapShape.SHADOW_OWNERS));
                Arena arena = Arena.ofConfined()) {
            ShadowTable shadows = before.shadows(() -> PROXIES);
            shadows.put(PEER, List.of(flow(0), flow(1)));
            shadows.put(new NodeId("another"), List.of(flow(2)));
            owners.update(
                    arena.allocateFrom(ValueLayout.JAVA_INT, 1), FlowCommandAbi.ShadowOwner.LAYOUT.allocate(arena));
        }
        try (KernelDataplane after = open(100)) {
            ShadowTable shadows = after.shadows(() -> PROXIES);
            assertThat(shadows.owners()).containsExactly(new NodeId("another"));
            assertThat(shadows.size()).isEqualTo(1);
            assertThat(shadows()).isEqualTo(1);
            shadows.put(PEER, List.of(flow(0), flow(1)));
        }

        Settings alone = Settings.DEFAULT.withPinPath(pins).withMaxConnections(100);
        try (KernelDataplane _ = KernelDataplane.open(alone, StubPrograms.files(), Set.of())) {
            assertThat(shadows()).as("without a cluster").isZero();
        }
        try (KernelDataplane again = open(100)) {
            ShadowTable shadows = again.shadows(() -> PROXIES);
            assertThat(shadows.size()).isZero();
            assertThat(shadows.owners()).isEmpty();
        }
    }

    /** Returns the number of replicas in the flow table. */
    private int shadows() {
        int[] found = {0};
        try (BpfMap flows = BpfMap.open(pin(MapShape.FLOWS))) {
            FlowTable.walkRecords(flows, stored -> {
                found[0] += stored.state() == FlowState.SHADOWED ? 1 : 0;
                return true;
            });
        }
        return found[0];
    }

    private Path pin(String map) {
        return pins.resolve(AbiCheck.hash()).resolve(map);
    }
}
