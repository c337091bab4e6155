package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.FlowRoute;
import io.weir.model.Endpoint;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/**
 * Tests a client that reuses its source port. The client's first connection goes through node A. While A is offline,
 * the client opens a second connection with the same 5-tuple through node B. When A returns, it reports the stale first
 * connection to its peers.
 */
class PortReuseTest {

    private static final String FIRST_TARGET = "10.1.0.5:8080";
    private static final String SECOND_TARGET = "10.1.0.17:8080";

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node node1 = nodes.add("lb-1");
    private final LockstepCluster.Node node3 = nodes.add("lb-3");

    /**
     * Opens two connections with the same 5-tuple, and returns the node lb-2. The steps are:
     *
     * <ol>
     *   <li>The first connection opens on lb-3. Then lb-3 goes offline.
     *   <li>The second connection opens on lb-2. Then lb-2 goes offline.
     *   <li>lb-3 comes back, with the first connection still in its flow table.
     * </ol>
     */
    private LockstepCluster.Node openTwiceWithSameTuple() {
        node3.open(1, FIRST_TARGET);
        nodes.run(Duration.ofSeconds(1));
        nodes.leave(node3);
        LockstepCluster.Node node2 = nodes.add("lb-2");
        nodes.run(Duration.ofSeconds(1));
        node2.open(1, SECOND_TARGET);
        nodes.run(Duration.ofSeconds(1));
        nodes.leave(node2);
        nodes.start(node3, true);
        nodes.run(Duration.ofSeconds(1));
        return node2;
    }

    @Test
    void the_newer_of_two_flows_with_the_same_5_tuple_always_wins() {
        LockstepCluster.Node node2 = openTwiceWithSameTuple();
        assertTarget(node1, SECOND_TARGET);
        assertThat(node1.tables.count(node2.id)).isEqualTo(1);

        nodes.start(node2, true);
        nodes.run(Duration.ofSeconds(1));
        assertThat(node3.tables.own).isEmpty();
        assertTarget(node3, SECOND_TARGET);
    }

    /** Two nodes each own a flow with the same 5-tuple. Their peer, node1, can store only one of the two. */
    @Test
    void if_two_flows_share_a_tuple_then_closing_the_newer_one_restores_the_older_one() {
        LockstepCluster.Node node2 = openTwiceWithSameTuple();
        node2.close(1);
        nodes.start(node2, true);
        nodes.run(Duration.ofSeconds(1));
        assertTarget(node1, FIRST_TARGET);
        assertThat(node1.tables.count(node3.id)).isEqualTo(1);
    }

    private static void assertTarget(LockstepCluster.Node node, String target) {
        assertThat(node.tables.route(LockstepCluster.key(1)).map(FlowRoute::target))
                .contains(Endpoint.parse(target));
    }
}
