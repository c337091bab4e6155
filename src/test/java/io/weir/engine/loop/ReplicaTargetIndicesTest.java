// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.plan.PortBits;
import io.weir.model.Endpoint;
import io.weir.testing.Edns;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests targets that are not configured on this node, but are used by flows replicated from its peers. */
class ReplicaTargetIndicesTest {

    private static final Endpoint OWN = Endpoint.of("10.0.0.1", 8080);
    private static final Endpoint PEERS = Endpoint.of("10.1.0.1", 9090);
    private static final int PEERS_INDEX = 2;
    private static final long AFTER_REUSE_DELAY_MS = 200_000;

    private final Rig rig = new Rig();

    @BeforeEach
    void start() {
        rig.links("eth0=2 eth1=3");
        apply(OWN);
    }

    private void apply(Endpoint target) {
        rig.submit(new Event.Apply(Edns.desired("""
                        {:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.1" :port 80}
                         :default-target ["%s"]}""".formatted(target), ""))).join();
    }

    private void storeReplica() {
        rig.tell(new Event.ReplicasStored(Set.of(PEERS)));
        rig.flows.put(PEERS_INDEX, 1L);
    }

    private Map<Integer, Endpoint> installed() {
        return rig.dataplane.read().targets();
    }

    @Test
    void a_target_known_only_from_a_peer_gets_no_new_connections() {
        storeReplica();
        rig.tell(new Event.PathsChanged(Map.of(OWN, "eth0", PEERS, "eth1")));

        assertThat(installed()).containsEntry(PEERS_INDEX, PEERS);
        assertThat(rig.dataplane.read().ports()).containsEntry(PEERS.port(), PortBits.TARGET_TCP);
        assertThat(rig.dataplane.read().hooks()).containsKey("eth1");
        assertThat(rig.engine.snapshot().proxies().stream().flatMap(Snapshot.ProxyStatus::endpoints))
                .containsExactly(OWN);
    }

    @Test
    void a_restarted_node_keeps_the_target_of_a_replicated_flow_until_that_flow_ends() {
        storeReplica();
        rig.restart();
        start();
        rig.pass(AFTER_REUSE_DELAY_MS);
        assertThat(installed()).containsEntry(PEERS_INDEX, PEERS);

        rig.flows.clear();
        rig.pass(AFTER_REUSE_DELAY_MS);
        assertThat(installed().values()).containsExactly(OWN);
        assertThat(rig.dataplane.read().ports()).doesNotContainKey(PEERS.port());
    }

    @Test
    void a_target_learned_from_a_peer_keeps_its_index_when_it_is_configured_locally() {
        storeReplica();
        apply(PEERS);
        storeReplica();
        rig.flows.clear();
        rig.pass(AFTER_REUSE_DELAY_MS);

        assertThat(installed()).isEqualTo(Map.of(PEERS_INDEX, PEERS));
    }

    @Test
    void the_data_path_keeps_a_removed_listeners_port_while_replicated_flows_need_it() {
        storeReplica();
        rig.submit(new Event.RemoveProxy("web")).join();
        rig.pass(AFTER_REUSE_DELAY_MS);
        assertThat(rig.dataplane.read().ports()).containsKey(80);

        rig.flows.clear();
        rig.pass(AFTER_REUSE_DELAY_MS);
        assertThat(rig.dataplane.read().ports()).isEmpty();
    }

    @Test
    void targets_known_only_from_peers_cannot_fill_the_whole_target_table() {
        rig.tell(new Event.ReplicasStored(IntStream.rangeClosed(1, 20_000)
                .mapToObj(port -> Endpoint.of("10.2.0.1", port))
                .collect(Collectors.toSet())));
        assertThat(installed()).hasSize(15_359);
        assertThat(rig.engine.snapshot().errors()).isZero();

        apply(PEERS);
        assertThat(installed()).containsValue(PEERS);
    }
}
