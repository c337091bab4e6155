package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.engine.image.Write;
import io.weir.flow.FlowCopies;
import io.weir.flow.FlowRecord;
import io.weir.flow.OwnFlows;
import io.weir.lab.Await;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import io.weir.stats.Cursor;
import io.weir.stats.TrackedFlows.TrackedFlow;
import io.weir.testing.KernelTest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests the data path's part of flow replication: reading this node's flows, and storing copies of the peers' flows
 * (replicas).
 */
@KernelTest
class PeerFlowsTest extends PeerFlowsFixture {

    /**
     * The flow decoder caches the VIP, target and proxy of recent IPv4 flows. To detect false cache hits, this test
     * uses many flows with nearly identical values.
     */
    @Test
    void a_table_scan_returns_the_correct_vip_target_and_proxy_of_each_flow() {
        Map<Integer, String> proxies = Map.of(3, "web", 259, "api");
        List<FlowRecord> sent = new ArrayList<>();
        // A flow record stores a 32-bit hash of an IPv6 address. These two IPv6 addresses have the same hash.
        for (String target : List.of("10.0.0.1", "10.0.0.2", "2001:db8::1:0:2", "2001:db8::2:0:1")) {
            for (int i = 0; i < 2000; i++) {
                FlowRecord flow = new FlowRecord(
                        i % 2 == 0 ? Protocol.TCP : Protocol.UDP,
                        new Flow.Peer(IpAddress.parse("192.0.2.10"), 1 + sent.size()),
                        new Flow.Peer(IpAddress.parse("203.0.113." + (1 + i / 2 % 3)), 80 + i / 6 % 5),
                        Endpoint.of(target, 8080 + i / 30 % 7),
                        i / 210 % 2 == 0 ? "web" : "api",
                        Duration.ZERO,
                        Duration.ZERO);
                sent.add(FlowCopies.withDirectReturn(flow, Optional.of(DirectReturn.tunnel(0))));
            }
        }
        try (KernelDataplane dataplane = open(FLOWS)) {
            KernelReplicaTable replicas = dataplane.replicas(() -> proxies);
            assertThat(replicas.put(PEER, sent).stored()).isEqualTo(sent.size());

            List<FlowRecord> found = new ArrayList<>();
            replicas.removeIf(PEER, found::add);

            assertThat(withoutAgeAndIdleTime(found)).isEqualTo(withoutAgeAndIdleTime(sent));
        }
    }

    @Test
    void replicated_flows_are_listed_as_local_flows_after_a_takeover() {
        try (KernelDataplane dataplane = open(FLOWS)) {
            KernelReplicaTable replicas = dataplane.replicas(() -> PROXIES);

            List<FlowRecord> sent = new ArrayList<>();
            for (int flow = 0; flow < FLOWS; flow++) {
                sent.add(flow(flow));
            }
            assertThat(replicas.put(PEER, sent).stored()).isEqualTo(FLOWS);
            try (OwnFlows.Scan empty = dataplane.ownFlows(() -> PROXIES).scan()) {
                assertThat(empty.next(flow -> {}))
                        .as("a table that has only replicas is not scanned")
                        .isFalse();
            }
            assertThat(replicas.claim(PEER, flow -> true)).isEqualTo(FLOWS);
            try (OwnFlows.Scan unfinished = dataplane.ownFlows(() -> PROXIES).scan()) {
                assertThat(unfinished.next(flow -> {}))
                        .as("a scan can be closed before its end")
                        .isTrue();
            }
            OwnFlows localFlows = dataplane.ownFlows(() -> PROXIES);
            Await.until(
                    "the expiry clock has passed the insertion of the last flow",
                    () -> localFlows.find(flow(FLOWS - 1)).orElseThrow().age().compareTo(Duration.ofMinutes(2)) >= 0);
            List<FlowRecord> found = new ArrayList<>();
            try (OwnFlows.Scan walk = localFlows.scan()) {
                int batches = 1;
                while (walk.next(found::add)) {
                    batches++;
                }
                assertThat(batches).isGreaterThan(2);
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
                                    localFlows.find(flow).stream().toList()))
                            .isEqualTo(withoutAgeAndIdleTime(List.of(flow))));
            assertThat(localFlows.find(flow(FLOWS))).isEmpty();
        }
    }

    /**
     * The lookup returns the flows in the order of the requested keys. It skips unknown keys and flows that were
     * replicated from peers.
     */
    @Test
    void looking_up_flows_by_key_skips_replicated_flows() {
        try (KernelDataplane dataplane = open(FLOWS)) {
            KernelReplicaTable replicas = dataplane.replicas(() -> PROXIES);
            replicas.put(
                    PEER,
                    IntStream.range(0, 900).mapToObj(PeerFlowsFixture::flow).toList());
            assertThat(replicas.claim(PEER, flow -> flow.client().port() % 9 != 0))
                    .isEqualTo(800);
            List<TrackedFlow> scanned = new ArrayList<>();
            dataplane.walk(_ -> true, scanned::add);
            scanned.sort(Comparator.comparing(tracked -> Cursor.of(tracked.flow())));

            List<TrackedFlow> found = dataplane.find(IntStream.range(0, 1_000)
                    .mapToObj(PeerFlowsFixture::flow)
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

    @Test
    void a_node_can_take_over_full_nat_flows_even_if_it_has_no_full_nat_listener_itself() {
        Flow.Peer vip = flow(1).vip();
        Optional<TranslatedSource> source =
                Optional.of(new TranslatedSource(new Flow.Peer(vip.address(), 20_000), false));
        try (KernelDataplane dataplane = open(100)) {
            KernelReplicaTable replicas = dataplane.replicas(() -> PROXIES);
            assertThat(replicas.put(PEER, List.of(FlowCopies.withSource(flow(1), source)))
                            .refused())
                    .isEmpty();
            assertThat(replicas.claim(PEER, flow -> flow.source().equals(source)))
                    .isEqualTo(1);
        }
    }

    @Test
    void a_target_counts_as_in_use_while_a_replicated_flow_points_to_it() {
        try (KernelDataplane dataplane = open(100)) {
            KernelReplicaTable replicas = dataplane.replicas(() -> PROXIES);
            assertThat(dataplane.flowsOn(1)).isZero();
            replicas.put(PEER, List.of(flow(0), flow(2)));
            // Target 2 has no flows. But to be safe, Weir reports every target as in use until it has scanned the
            // replicated flows.
            assertThat(dataplane.flowsOn(2)).isPositive();
            Await.until("target 2 is reported as unused", () -> dataplane.flowsOn(2) == 0);
            assertThat(dataplane.flowsOn(1)).isPositive();
            assertThat(replicas.usedTargets(Set.of(target(0), target(1)))).containsExactly(target(0));
            dataplane.apply(new Write.PutTarget(3, Endpoint.of("10.0.0.3", 8080)));
            assertThat(dataplane.flowsOn(3)).isPositive(); // a new target counts as in use until the next table scan
            replicas.removeAll(PEER);
            assertThat(dataplane.flowsOn(1)).isZero();
        }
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
        Flow normalized = new Flow(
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
        return new TrackedFlow(normalized, tracked.proxy(), tracked.target(), tracked.isHidden(), tracked.source());
    }
}
