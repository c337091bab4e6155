package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Way;
import io.weir.model.Endpoint;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A client reuses a port, while a node that was offline still has the earlier connection from that port. */
class PortReuseTest {

    private static final String EARLIER = "10.1.0.5:8080";
    private static final String LATER = "10.1.0.17:8080";

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node one = nodes.add("lb-1");
    private final SideBySide.Node other = nodes.add("lb-3");

    /** Opens a second connection from the same port, on a node that is offline when the first one is reported again. */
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
    void the_later_connection_wins_even_if_the_earlier_one_is_reported_after_it() {
        SideBySide.Node two = openLater();
        assertWay(one, LATER);
        assertThat(one.tables.count(two.id)).isEqualTo(1);

        nodes.start(two, true);
        nodes.run(Duration.ofSeconds(1));
        assertThat(other.tables.own).isEmpty();
        assertWay(other, LATER);
    }

    @Test
    void the_earlier_connection_is_requested_again_when_the_later_one_ends() {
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
