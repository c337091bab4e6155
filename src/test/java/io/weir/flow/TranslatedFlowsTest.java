// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Way;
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

    private static final Duration MOMENT = Duration.ofMillis(300);

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node one = nodes.add("lb-1");
    private final SideBySide.Node two = nodes.add("lb-2");
    private final SideBySide.Node first;
    private final SideBySide.Node second;

    TranslatedFlowsTest() {
        nodes.earlier.add(new NodeId("lb-3"));
        nodes.withoutSources.add(new NodeId("lb-4"));
        first = nodes.add("lb-3");
        second = nodes.add("lb-4");
        nodes.run(MOMENT);
    }

    private Way open(int number, FlowRecord flow, int port, boolean staysWithHost) {
        Way way = Way.of(FlowCopies.withSource(
                flow, Optional.of(new TranslatedSource(new Flow.Peer(flow.vip().address(), port), staysWithHost))));
        one.tables.open(SideBySide.key(number), way);
        return way;
    }

    @Test
    void replication_sends_each_node_only_the_flow_types_that_its_version_supports() {
        one.open(1);
        one.splice(2, 7);
        Way plain = open(3, Flows.numbered(3), 2003, false);
        Way spliced = open(4, Flows.spliced(4, -7), 2004, false);
        nodes.run(SideBySide.DIGESTS.multipliedBy(2));

        assertThat(two.tables.way(SideBySide.key(3))).contains(plain);
        assertThat(two.tables.way(SideBySide.key(4))).contains(spliced);
        assertThat(first.tables.shadows).hasSize(1);
        assertThat(second.tables.shadows).hasSize(2);
        for (SideBySide.Node node : List.of(one, two, first, second)) {
            assertThat(nodes.status(node).peers().values()).allMatch(peer -> peer.repairs() == 0);
        }

        nodes.withoutSources.clear();
        nodes.restart(second, true);
        nodes.run(MOMENT);
        assertThat(second.tables.way(SideBySide.key(4))).contains(spliced);
    }

    @ParameterizedTest
    @EnumSource
    void direct_return_flows_reach_only_nodes_that_support_them(Encapsulation encapsulation) {
        Way way = Way.of(FlowCopies.withDirectReturn(
                Flows.numbered(1),
                Optional.of(new DirectReturn(encapsulation, encapsulation == Encapsulation.GUE ? 65_001 : 0))));
        one.tables.open(SideBySide.key(1), way);
        nodes.run(SideBySide.DIGESTS.multipliedBy(2));

        assertThat(two.tables.way(SideBySide.key(1))).contains(way);
        assertThat(first.tables.shadows).isEmpty();
        assertThat(second.tables.shadows).isEmpty();
        assertThat(nodes.status(one).peers().values()).allMatch(peer -> peer.repairs() == 0);
    }

    @Test
    void full_nat_flows_count_as_unreplicated_if_no_peer_could_take_them_over() {
        open(1, Flows.numbered(1), 2001, false);
        open(2, Flows.numbered(2), 2002, true);
        nodes.run(MOMENT);
        assertThat(two.tables.shadows).hasSize(1);
        assertThat(nodes.status(one).unprotected()).isEqualTo(1);

        nodes.kill(two);
        assertThat(nodes.status(one).unprotected()).isEqualTo(2);
    }

    @Test
    void flow_table_checksums_detect_a_replicated_flow_with_a_wrong_source_port() {
        open(1, Flows.numbered(1), 2001, false);
        nodes.run(MOMENT);
        one.tables.onEvent((_, _) -> {});
        Way other = open(1, Flows.numbered(1), 2002, false);
        nodes.relink(one, first); // reconnecting to any peer makes lb-1 rescan its flows and update its checksums
        nodes.run(SideBySide.DIGESTS.multipliedBy(2));

        assertThat(two.tables.way(SideBySide.key(1))).contains(other);
    }
}
