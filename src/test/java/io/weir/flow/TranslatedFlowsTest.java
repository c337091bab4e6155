// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.FlowRoute;
import io.weir.model.DirectReturn;
import io.weir.model.Encapsulation;
import io.weir.model.Flow;
import io.weir.model.NodeId;
import io.weir.model.TranslatedSource;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the replication of full NAT flows. Two nodes run the current version, and two simulate older versions. */
class TranslatedFlowsTest {

    private static final Duration SETTLE_TIME = Duration.ofMillis(300);

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node node1 = nodes.add("lb-1");
    private final LockstepCluster.Node node2 = nodes.add("lb-2");
    private final LockstepCluster.Node noSpliceNode;
    private final LockstepCluster.Node noFullNatNode;

    TranslatedFlowsTest() {
        nodes.withoutSplices.add(new NodeId("lb-3"));
        nodes.withoutFullNat.add(new NodeId("lb-4"));
        noSpliceNode = nodes.add("lb-3");
        noFullNatNode = nodes.add("lb-4");
        nodes.run(SETTLE_TIME);
    }

    private FlowRoute open(int number, FlowRecord flow, int port, boolean staysWithHost) {
        FlowRoute route = FlowRoute.of(FlowCopies.withSource(
                flow, Optional.of(new TranslatedSource(new Flow.Peer(flow.vip().address(), port), staysWithHost))));
        node1.tables.open(LockstepCluster.key(number), route);
        return route;
    }

    @Test
    void replication_sends_each_node_only_the_flow_types_that_its_version_supports() {
        node1.open(1);
        node1.openSpliced(2, 7);
        FlowRoute plain = open(3, Flows.numbered(3), 2003, false);
        FlowRoute spliced = open(4, Flows.spliced(4, -7), 2004, false);
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));

        assertThat(node2.tables.route(LockstepCluster.key(3))).contains(plain);
        assertThat(node2.tables.route(LockstepCluster.key(4))).contains(spliced);
        assertThat(noSpliceNode.tables.replicas).hasSize(1);
        assertThat(noFullNatNode.tables.replicas).hasSize(2);
        for (LockstepCluster.Node node : List.of(node1, node2, noSpliceNode, noFullNatNode)) {
            assertThat(nodes.status(node).peers().values()).allMatch(peer -> peer.repairs() == 0);
        }

        nodes.withoutFullNat.clear();
        nodes.restart(noFullNatNode, true);
        nodes.run(SETTLE_TIME);
        assertThat(noFullNatNode.tables.route(LockstepCluster.key(4))).contains(spliced);
    }

    @ParameterizedTest
    @EnumSource
    void direct_return_flows_reach_only_nodes_that_support_them(Encapsulation encapsulation) {
        FlowRoute route = FlowRoute.of(FlowCopies.withDirectReturn(
                Flows.numbered(1),
                Optional.of(new DirectReturn(encapsulation, encapsulation == Encapsulation.GUE ? 65_001 : 0))));
        node1.tables.open(LockstepCluster.key(1), route);
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));

        assertThat(node2.tables.route(LockstepCluster.key(1))).contains(route);
        assertThat(noSpliceNode.tables.replicas).isEmpty();
        assertThat(noFullNatNode.tables.replicas).isEmpty();
        assertThat(nodes.status(node1).peers().values()).allMatch(peer -> peer.repairs() == 0);
    }

    @Test
    void the_status_counts_flows_that_cannot_fail_over() {
        open(1, Flows.numbered(1), 2001, false);
        open(2, Flows.numbered(2), 2002, true);
        nodes.run(SETTLE_TIME);
        assertThat(node2.tables.replicas).hasSize(1);
        assertThat(nodes.status(node1).unprotected()).isEqualTo(1);

        nodes.kill(node2);
        assertThat(nodes.status(node1).unprotected()).isEqualTo(2);
    }

    @Test
    void flow_table_checksums_detect_a_replicated_flow_with_a_wrong_source_port() {
        open(1, Flows.numbered(1), 2001, false);
        nodes.run(SETTLE_TIME);
        node1.tables.onEvent((_, _) -> {});
        FlowRoute changedRoute = open(1, Flows.numbered(1), 2002, false);
        nodes.relink(node1, noSpliceNode); // makes node1 recompute its checksums
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));

        assertThat(node2.tables.route(LockstepCluster.key(1))).contains(changedRoute);
    }
}
