package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.AbiCheck;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.attach.Detach;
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
import io.weir.flow.OwnFlows;
import io.weir.lab.Await;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Cluster;
import io.weir.model.ControlPlane;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.model.TranslatedSource;
import io.weir.stats.Cursor;
import io.weir.stats.EventSource;
import io.weir.stats.RawEvent;
import io.weir.stats.TrackedFlows.TrackedFlow;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the data path's part of flow replication: reading this node's flows, and storing copies of the peers' flows
 * ("shadows").
 */
@KernelTest
class PeerFlowsTest {

    private static final NodeId PEER = new NodeId("peer");
    private static final Map<Integer, String> PROXIES = Map.of(3, "web");

    /** More flows than fit into one batch of a table scan. */
    private static final int FLOWS = 10_000;

    private final Path pins =
            Path.of("/sys/fs/bpf/weirtest-pf-" + ProcessHandle.current().pid());

    @AfterEach
    void cleanUp() {
        Detach.everythingUnder(pins);
    }

    @Test
    void replicated_flows_are_listed_as_local_flows_after_a_takeover() {
        try (KernelDataplane dataplane = open(FLOWS)) {
            ShadowTable shadows = dataplane.shadows(() -> PROXIES);
            try (OwnFlows.Walk unfinished = dataplane.ownFlows(() -> PROXIES).walk()) {
                assertThat(unfinished.next(flow -> {}))
                        .as("a scan can be closed before its end")
                        .isTrue();
            }

            List<FlowRecord> sent = new ArrayList<>();
            for (int flow = 0; flow < FLOWS; flow++) {
                sent.add(flow(flow));
            }
            assertThat(shadows.put(PEER, sent).stored()).isEqualTo(FLOWS);
            assertThat(shadows.claim(PEER, flow -> true)).isEqualTo(FLOWS);
            OwnFlows own = dataplane.ownFlows(() -> PROXIES);
            Await.until(
                    "the expiry clock has passed the insertion of the last flow",
                    () -> own.find(flow(FLOWS - 1)).orElseThrow().age().compareTo(Duration.ofMinutes(2)) >= 0);
            List<FlowRecord> found = new ArrayList<>();
            try (OwnFlows.Walk walk = own.walk()) {
                int slices = 1;
                while (walk.next(found::add)) {
                    slices++;
                }
                assertThat(slices).isGreaterThan(2);
                assertThat(walk.next(found::add)).isFalse();
            }
            assertThat(found).hasSize(FLOWS);
            assertThat(withoutAgeAndIdleTime(found)).isEqualTo(withoutAgeAndIdleTime(sent));
            assertThat(found).allSatisfy(flow -> {
                assertThat(flow.age()).isGreaterThanOrEqualTo(Duration.ofMinutes(2));
                assertThat(flow.idle()).isLessThan(Duration.ofMinutes(1));
            });
            assertThat(dataplane.flowsOn(1)).isEqualTo(FLOWS / 2);
            assertThat(sent)
                    .allSatisfy(flow -> assertThat(withoutAgeAndIdleTime(
                                    own.find(flow).stream().toList()))
                            .isEqualTo(withoutAgeAndIdleTime(List.of(flow))));
            assertThat(own.find(flow(FLOWS))).isEmpty();
        }
    }

    /**
     * The lookup returns the flows in the order of the requested keys. It skips unknown keys and flows that were
     * replicated from peers.
     */
    @Test
    void a_lookup_by_keys_returns_only_local_flows() {
        try (KernelDataplane dataplane = open(FLOWS)) {
            ShadowTable shadows = dataplane.shadows(() -> PROXIES);
            shadows.put(
                    PEER, IntStream.range(0, 900).mapToObj(PeerFlowsTest::flow).toList());
            assertThat(shadows.claim(PEER, flow -> flow.client().port() % 9 != 0))
                    .isEqualTo(800);
            List<TrackedFlow> scanned = new ArrayList<>();
            dataplane.walk(_ -> true, scanned::add);
            scanned.sort(Comparator.comparing(tracked -> Cursor.of(tracked.flow())));

            List<TrackedFlow> found = dataplane.find(IntStream.range(0, 1_000)
                    .mapToObj(PeerFlowsTest::flow)
                    .map(flow -> new Cursor(flow.client(), flow.vip(), flow.protocol()))
                    .sorted()
                    .toList());

            assertThat(found.stream().map(PeerFlowsTest::withoutAgeAndIdleTime).toList())
                    .hasSize(800)
                    .isEqualTo(scanned.stream()
                            .map(PeerFlowsTest::withoutAgeAndIdleTime)
                            .toList());
        }
    }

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
    void a_node_stores_replicated_full_nat_flows_even_if_it_has_no_full_nat_listener() {
        Flow.Peer vip = flow(1).vip();
        Optional<TranslatedSource> source =
                Optional.of(new TranslatedSource(new Flow.Peer(vip.address(), 20_000), false));
        try (KernelDataplane dataplane = open(100)) {
            ShadowTable shadows = dataplane.shadows(() -> PROXIES);
            assertThat(shadows.put(PEER, List.of(FlowCopies.withSource(flow(1), source)))
                            .refused())
                    .isEmpty();
            assertThat(shadows.claim(PEER, flow -> flow.source().equals(source)))
                    .isEqualTo(1);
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
        // Restart with a much higher connection limit, so that the flows move to a larger table. A small increase would
        // still fit into the minimum table size.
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

    @Test
    void target_with_only_replicated_flows_counts_as_in_use() {
        try (KernelDataplane dataplane = open(100)) {
            ShadowTable shadows = dataplane.shadows(() -> PROXIES);
            assertThat(dataplane.flowsOn(1)).isZero();
            shadows.put(PEER, List.of(flow(0), flow(2)));
            // Target 2 has no flows, but counts as in use until the replicated flows have been scanned.
            assertThat(dataplane.flowsOn(2)).isPositive();
            Await.until("the other target is known to have none", () -> dataplane.flowsOn(2) == 0);
            assertThat(dataplane.flowsOn(1)).isPositive();
            assertThat(shadows.usedAmong(Set.of(target(0), target(1)))).containsExactly(target(0));
            dataplane.apply(new Write.PutTarget(3, Endpoint.of("10.0.0.3", 8080)));
            assertThat(dataplane.flowsOn(3)).isPositive(); // a new target counts as in use until the next table scan
            shadows.forget(PEER);
            assertThat(dataplane.flowsOn(1)).isZero();
        }
    }

    /** Also checks that a node drops all replicated flows if it starts with clustering disabled. */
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

    private Settings settings(int connections) {
        return Settings.DEFAULT
                .withPinPath(pins)
                .withMaxConnections(connections)
                .withControl(control());
    }

    private KernelDataplane open(int connections) {
        KernelDataplane dataplane = KernelDataplane.open(settings(connections), StubPrograms.files(), Set.of());
        dataplane.apply(new Write.PutTarget(1, target(0)));
        dataplane.apply(new Write.PutTarget(2, target(1)));
        return dataplane;
    }

    /** Returns the default control plane settings, but with clustering enabled. */
    private static ControlPlane control() {
        ControlPlane usual = ControlPlane.DEFAULT;
        Cluster lone = Cluster.DEFAULT;
        return new ControlPlane(
                usual.health(),
                usual.drains(),
                usual.loadBalancing(),
                usual.rateLimits(),
                usual.metrics(),
                usual.adminApi(),
                usual.accessLog(),
                usual.dnsCache(),
                usual.circuitBreaker(),
                new Cluster(
                        true,
                        lone.nodeId(),
                        lone.bindAddress(),
                        lone.bindPort(),
                        lone.advertiseAddress(),
                        lone.seeds(),
                        lone.gossip(),
                        lone.detection(),
                        lone.sync(),
                        lone.keyringFile(),
                        lone.insecure()),
                Optional.empty());
    }

    private static Set<FlowRecord> withoutAgeAndIdleTime(List<FlowRecord> flows) {
        return flows.stream()
                .map(flow -> new FlowRecord(
                        flow.protocol(),
                        flow.client(),
                        flow.vip(),
                        flow.target(),
                        flow.proxy(),
                        Duration.ZERO,
                        Duration.ZERO))
                .collect(Collectors.toSet());
    }

    private static TrackedFlow withoutAgeAndIdleTime(TrackedFlow tracked) {
        Flow flow = tracked.flow();
        Flow withoutAgeAndIdleTime = new Flow(
                flow.client(),
                flow.vip(),
                flow.target(),
                flow.protocol(),
                flow.state(),
                Duration.ZERO,
                Duration.ZERO,
                flow.totals(),
                flow.splice(),
                flow.sniRoute());
        return new TrackedFlow(
                withoutAgeAndIdleTime, tracked.proxy(), tracked.target(), tracked.silent(), tracked.source());
    }

    /** Creates an IPv4 flow for an even number, and an IPv6 flow for an odd number. */
    private static FlowRecord flow(int number) {
        boolean v4 = number % 2 == 0;
        return new FlowRecord(
                number % 3 == 0 ? Protocol.UDP : Protocol.TCP,
                new Flow.Peer(IpAddress.parse(v4 ? "192.0.2.10" : "2001:db8:c::10"), 1 + number),
                new Flow.Peer(IpAddress.parse(v4 ? "203.0.113.1" : "2001:db8:a::1"), 80),
                target(number),
                "web",
                Duration.ofMinutes(2),
                Duration.ofSeconds(1));
    }

    private static Endpoint target(int number) {
        return Endpoint.of(number % 2 == 0 ? "10.0.0.1" : "2001:db8:1::1", 8080);
    }

    /** Returns the number of shadows (replicas of peers' flows) in the flow table. */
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
