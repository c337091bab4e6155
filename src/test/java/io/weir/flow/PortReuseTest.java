package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Way;
import io.weir.model.Endpoint;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/**
 * Tests a client that reuses its source port. The client's first connection goes through node A. While A is offline,
 * the client opens a second connection with the same 5-tuple through node B. When A returns, it reports the stale first
 * connection to its peers.
 */
class PortReuseTest {

    private static final String EARLIER = "10.1.0.5:8080";
    private static final String LATER = "10.1.0.17:8080";

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node one = nodes.add("lb-1");
    private final SideBySide.Node other = nodes.add("lb-3");

    /**
     * Opens two connections with the same 5-tuple, and returns the node lb-2. The steps are:
     *
     * <ol>
     *   <li>The first connection opens on lb-3. Then lb-3 goes offline.
     *   <li>The second connection opens on lb-2. Then lb-2 goes offline.
     *   <li>lb-3 comes back, with the first connection still in its flow table.
     * </ol>
     */
    private SideBySide.Node openLater() {
        other.open(1, EARLIER);
        nodes.run(Duration.ofSeconds(1));
        nodes.leave(other);
        SideBySide.Node two = nodes.add("lb-2");
        nodes.run(Duration.ofSeconds(1));
        two.open(1, LATER);
        nodes.run(Duration.ofSeconds(1));
        nodes.leave(two);
        nodes.start(other, true);
        nodes.run(Duration.ofSeconds(1));
        return two;
    }

    @Test
    void the_newer_of_two_flows_with_the_same_5_tuple_always_wins() {
        SideBySide.Node two = openLater();
        assertWay(one, LATER);
        assertThat(one.tables.count(two.id)).isEqualTo(1);

        nodes.start(two, true);
        nodes.run(Duration.ofSeconds(1));
        assertThat(other.tables.own).isEmpty();
        assertWay(other, LATER);
    }

    @Test
    void if_two_flows_share_a_5_tuple_the_older_replica_is_restored_when_the_newer_flow_closes() {
        SideBySide.Node two = openLater();
        two.close(1);
        nodes.start(two, true);
        nodes.run(Duration.ofSeconds(1));
        assertWay(one, EARLIER);
        assertThat(one.tables.count(other.id)).isEqualTo(1);
    }

    private static void assertWay(SideBySide.Node node, String target) {
        assertThat(node.tables.way(SideBySide.key(1)).map(Way::target)).contains(Endpoint.parse(target));
    }
}
