package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Way;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Spliced flows among two nodes that know them and one of an earlier version. */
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
    void an_earlier_version_gets_the_plain_ones_alone_by_events_and_by_walks_and_all_after_its_upgrade() {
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
    void those_that_no_peer_can_hold_count_as_unprotected() {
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
    void those_of_a_dead_node_are_all_claimed_at_once_by_nodes_that_hold_them() {
        IntStream.range(0, 50).forEach(number -> one.splice(number, number));
        nodes.run(MOMENT);
        nodes.kill(one);
        assertThat(two.tables.own).hasSize(50);
        assertHolds(two, 49, 49);
    }

    @Test
    void a_port_that_changes_between_plain_and_spliced_without_an_end_needs_no_repair() {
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
    void an_earlier_version_is_not_asked_again_and_again_for_a_flow_whose_port_is_spliced_by_now() {
        earlier.open(1);
        nodes.run(MOMENT);
        one.splice(1, 7);
        nodes.restart(earlier, true);
        assertEarlierHoldsWithoutRepair(0);
        assertHolds(one, 1, 7);
        assertHolds(two, 1, 7);
    }

    @Test
    void digests_find_a_shadow_that_differs_in_nothing_but_its_offset() {
        one.splice(1, 7);
        nodes.run(MOMENT);
        one.tables.onEvent((_, _) -> {});
        one.splice(1, 8);
        nodes.relink(one, earlier); // the walk for this peer shows the owner what it has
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
