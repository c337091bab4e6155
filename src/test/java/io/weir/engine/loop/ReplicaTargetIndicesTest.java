// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.plan.PortBits;
import io.weir.model.Endpoint;
import io.weir.testing.EdnFixtures;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests targets that are not configured on this node, but are used by flows replicated from its peers. */
class ReplicaTargetIndicesTest {

    private static final Endpoint LOCAL_TARGET = Endpoint.of("10.0.0.1", 8080);
    private static final Endpoint PEER_TARGET = Endpoint.of("10.1.0.1", 9090);
    private static final int PEER_TARGET_INDEX = 2;
    private static final long AFTER_REUSE_DELAY_MS = 200_000;

    private final EngineFixture fixture = new EngineFixture();

    @BeforeEach
    void start() {
        fixture.setLinks("eth0=2 eth1=3");
        apply(LOCAL_TARGET);
    }

    private void apply(Endpoint target) {
        fixture.submit(new Event.Apply(EdnFixtures.desired("""
                        {:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.1" :port 80}
                         :default-target ["%s"]}""".formatted(target), "")))
                .join();
    }

    private void storeReplica() {
        fixture.report(new Event.ReplicasStored(Set.of(PEER_TARGET)));
        fixture.flows.put(PEER_TARGET_INDEX, 1L);
    }

    private Map<Integer, Endpoint> installedTargets() {
        return fixture.dataplane.read().targets();
    }

    @Test
    void a_target_known_only_from_a_peer_gets_no_new_connections() {
        storeReplica();
        fixture.report(new Event.PathsChanged(Map.of(LOCAL_TARGET, "eth0", PEER_TARGET, "eth1")));

        assertThat(installedTargets()).containsEntry(PEER_TARGET_INDEX, PEER_TARGET);
        assertThat(fixture.dataplane.read().ports()).containsEntry(PEER_TARGET.port(), PortBits.TARGET_TCP);
        assertThat(fixture.dataplane.read().hooks()).containsKey("eth1");
        assertThat(fixture.engine.snapshot().proxies().stream().flatMap(Snapshot.ProxyStatus::endpoints))
                .containsExactly(LOCAL_TARGET);
    }

    @Test
    void the_target_of_a_replicated_flow_survives_a_restart() {
        storeReplica();
        fixture.restart();
        start();
        fixture.advance(AFTER_REUSE_DELAY_MS);
        assertThat(installedTargets()).containsEntry(PEER_TARGET_INDEX, PEER_TARGET);

        fixture.flows.clear();
        fixture.advance(AFTER_REUSE_DELAY_MS);
        assertThat(installedTargets().values()).containsExactly(LOCAL_TARGET);
        assertThat(fixture.dataplane.read().ports()).doesNotContainKey(PEER_TARGET.port());
    }

    @Test
    void a_target_keeps_its_map_index_when_it_changes_from_replicated_to_locally_configured() {
        storeReplica();
        apply(PEER_TARGET);
        storeReplica();
        fixture.flows.clear();
        fixture.advance(AFTER_REUSE_DELAY_MS);

        assertThat(installedTargets()).isEqualTo(Map.of(PEER_TARGET_INDEX, PEER_TARGET));
    }

    @Test
    void removing_a_proxy_does_not_break_its_replicated_flows() {
        storeReplica();
        fixture.submit(new Event.RemoveProxy("web")).join();
        fixture.advance(AFTER_REUSE_DELAY_MS);
        assertThat(fixture.dataplane.read().ports()).containsKey(80);

        fixture.flows.clear();
        fixture.advance(AFTER_REUSE_DELAY_MS);
        assertThat(fixture.dataplane.read().ports()).isEmpty();
    }

    @Test
    void targets_known_only_from_peers_cannot_fill_the_whole_target_table() {
        fixture.report(new Event.ReplicasStored(IntStream.rangeClosed(1, 20_000)
                .mapToObj(port -> Endpoint.of("10.2.0.1", port))
                .collect(Collectors.toSet())));
        assertThat(installedTargets()).hasSize(15_359);
        assertThat(fixture.engine.snapshot().errors()).isZero();

        apply(PEER_TARGET);
        assertThat(installedTargets()).containsValue(PEER_TARGET);
    }
}
