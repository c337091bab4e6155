package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.FlowRoute;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the replication of SNI-routed ("spliced") flows. One of the three nodes is too old to support them. */
class SplicedFlowsTest {

    private static final Duration SETTLE_TIME = Duration.ofMillis(300);

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node node1 = nodes.add("lb-1");
    private final LockstepCluster.Node node2 = nodes.add("lb-2");
    private final LockstepCluster.Node olderNode;

    SplicedFlowsTest() {
        nodes.withoutSplices.add(new NodeId("lb-3"));
        olderNode = nodes.add("lb-3");
        nodes.run(SETTLE_TIME);
    }

    @Test
    void an_older_node_receives_no_sni_routed_flows_until_it_is_upgraded() {
        node1.open(1);
        node1.openSpliced(2, -7);
        assertOlderNodeInSyncWithoutRepair(1);
        assertHasSplicedFlow(node2, 2, -7);

        nodes.restart(olderNode, false);
        assertOlderNodeInSyncWithoutRepair(1);

        nodes.withoutSplices.clear();
        nodes.restart(olderNode, true);
        nodes.run(SETTLE_TIME);
        assertHasSplicedFlow(olderNode, 2, -7);
    }

    @Test
    void the_status_counts_sni_flows_that_cannot_be_replicated() {
        node1.open(1);
        node1.openSpliced(2, 7);
        nodes.run(SETTLE_TIME);
        assertThat(nodes.status(node1).unprotected()).isZero();
        nodes.kill(node2);
        assertThat(nodes.status(node1).unprotected()).isEqualTo(1);
        node1.close(2);
        assertThat(nodes.status(node1).unprotected()).isZero();
    }

    @Test
    void an_sni_capable_peer_immediately_takes_over_the_sni_flows_of_a_dead_node() {
        IntStream.range(0, 50).forEach(number -> node1.openSpliced(number, number));
        nodes.run(SETTLE_TIME);
        nodes.kill(node1);
        assertThat(node2.tables.own).hasSize(50);
        assertHasSplicedFlow(node2, 49, 49);
    }

    /** One client port carries a plain flow, then an SNI-routed flow, and then a plain flow again. */
    @Test
    void a_peer_without_sni_support_stays_in_sync_when_a_client_port_is_reused() {
        node1.open(1);
        nodes.run(SETTLE_TIME);
        node1.tables.own.clear();
        node1.openSpliced(1, 7);
        assertOlderNodeInSyncWithoutRepair(0);
        node1.tables.own.clear();
        node1.open(1);
        assertOlderNodeInSyncWithoutRepair(1);
    }

    @Test
    void a_peer_with_an_older_version_cannot_overwrite_an_sni_flow_with_stale_data() {
        olderNode.open(1);
        nodes.run(SETTLE_TIME);
        node1.openSpliced(1, 7);
        nodes.restart(olderNode, true);
        assertOlderNodeInSyncWithoutRepair(0);
        assertHasSplicedFlow(node1, 1, 7);
        assertHasSplicedFlow(node2, 1, 7);
    }

    @Test
    void a_replicated_sni_flow_with_a_wrong_tcp_sequence_offset_is_repaired() {
        node1.openSpliced(1, 7);
        nodes.run(SETTLE_TIME);
        // Change the sequence offset from 7 to 8. Discard the flow event, so that node2 keeps the outdated offset.
        node1.tables.onEvent((_, _) -> {});
        node1.openSpliced(1, 8);
        // A new peer connection triggers a rescan of node1's flow table, which finds the changed sequence offset.
        nodes.relink(node1, olderNode);
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));
        assertHasSplicedFlow(node2, 1, 8);
    }

    private void assertOlderNodeInSyncWithoutRepair(int flows) {
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));
        nodes.compareDigests(olderNode);
        nodes.run(SETTLE_TIME);
        assertThat(olderNode.tables.replicas).hasSize(flows);
        assertThat(nodes.status(olderNode).inSync()).isTrue();
        assertThat(nodes.status(olderNode).peers().values()).allMatch(peer -> peer.repairs() + peer.restarts() == 0);
        assertThat(nodes.status(node1).peers().values()).allMatch(peer -> peer.repairs() == 0);
    }

    private static void assertHasSplicedFlow(LockstepCluster.Node node, int number, int offset) {
        assertThat(node.tables.route(LockstepCluster.key(number)))
                .contains(FlowRoute.of(Flows.spliced(number, offset)));
    }
}
