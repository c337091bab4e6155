package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Way;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests the replication of spliced flows, which are SNI-routed connections whose TCP sequence numbers are shifted by an
 * offset. The cluster has two current nodes and one older node that does not support such flows.
 */
class SplicedFlowsTest {

    private static final Duration MOMENT = Duration.ofMillis(300);

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node one = nodes.add("lb-1");
    private final SideBySide.Node two = nodes.add("lb-2");
    private final SideBySide.Node earlier;

    SplicedFlowsTest() {
        nodes.earlier.add(new NodeId("lb-3"));
        earlier = nodes.add("lb-3");
        nodes.run(MOMENT);
    }

    @Test
    void an_older_node_receives_no_sni_routed_flows_until_it_is_upgraded() {
        one.open(1);
        one.splice(2, -7);
        assertEarlierHoldsWithoutRepair(1);
        assertHolds(two, 2, -7);

        nodes.restart(earlier, false);
        assertEarlierHoldsWithoutRepair(1);

        nodes.earlier.clear();
        nodes.restart(earlier, true);
        nodes.run(MOMENT);
        assertHolds(earlier, 2, -7);
    }

    @Test
    void sni_routed_flows_count_as_unreplicated_if_no_peer_supports_them() {
        one.open(1);
        one.splice(2, 7);
        nodes.run(MOMENT);
        assertThat(nodes.status(one).unprotected()).isZero();
        nodes.kill(two);
        assertThat(nodes.status(one).unprotected()).isEqualTo(1);
        one.close(2);
        assertThat(nodes.status(one).unprotected()).isZero();
    }

    @Test
    void the_sni_flows_of_a_dead_node_are_taken_over_at_once_by_an_sni_capable_peer() {
        IntStream.range(0, 50).forEach(number -> one.splice(number, number));
        nodes.run(MOMENT);
        nodes.kill(one);
        assertThat(two.tables.own).hasSize(50);
        assertHolds(two, 49, 49);
    }

    @Test
    void peers_stay_in_sync_when_an_sni_flow_reuses_the_5_tuple_of_a_plain_flow_or_vice_versa() {
        one.open(1);
        nodes.run(MOMENT);
        one.tables.own.clear();
        one.splice(1, 7);
        assertEarlierHoldsWithoutRepair(0);
        one.tables.own.clear();
        one.open(1);
        assertEarlierHoldsWithoutRepair(1);
    }

    @Test
    void a_node_without_sni_support_stays_in_sync_when_an_sni_flow_replaces_a_plain_flow() {
        earlier.open(1);
        nodes.run(MOMENT);
        one.splice(1, 7);
        nodes.restart(earlier, true);
        assertEarlierHoldsWithoutRepair(0);
        assertHolds(one, 1, 7);
        assertHolds(two, 1, 7);
    }

    @Test
    void the_periodic_checksum_comparison_repairs_a_wrong_sequence_offset_in_a_replica() {
        one.splice(1, 7);
        nodes.run(MOMENT);
        one.tables.onEvent((_, _) -> {});
        one.splice(1, 8);
        // The flow on lb-1 now has offset 8. Its replicas still have 7, because the test dropped the change
        // event.
        //
        // A node rescans its flows when any peer reconnects, so reconnect the older node to make lb-1 notice the
        // change. Node lb-2 stays connected, so only the checksum comparison can repair its replica.
        nodes.relink(one, earlier);
        nodes.run(SideBySide.DIGESTS.multipliedBy(2));
        assertHolds(two, 1, 8);
    }

    private void assertEarlierHoldsWithoutRepair(int flows) {
        nodes.run(SideBySide.DIGESTS.multipliedBy(2));
        nodes.compare(earlier);
        nodes.run(MOMENT);
        assertThat(earlier.tables.shadows).hasSize(flows);
        assertThat(nodes.status(earlier).inSync()).isTrue();
        assertThat(nodes.status(earlier).peers().values()).allMatch(peer -> peer.repairs() + peer.restarts() == 0);
        assertThat(nodes.status(one).peers().values()).allMatch(peer -> peer.repairs() == 0);
    }

    private static void assertHolds(SideBySide.Node node, int number, int offset) {
        assertThat(node.tables.way(SideBySide.key(number))).contains(Way.of(Flows.spliced(number, offset)));
    }
}
