package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.Identity;
import io.weir.cluster.link.PeerAddress;
import io.weir.lab.Await;
import io.weir.model.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class NodeNamesTest {

    private static final NodeId ONE = new NodeId("11111111-0000-4000-8000-000000000000");
    private static final NodeId TWO = new NodeId("22222222-0000-4000-8000-000000000000");
    private static final NodeId CHOSEN = new NodeId("left");

    private final NodeNames names = new NodeNames();

    private void meet(NodeId node, String host) {
        names.met(new Identity(
                node,
                new UUID(0, 1),
                new PeerAddress("192.0.2.1", 7946),
                Duration.ZERO,
                Optional.of(host),
                Identity.Standing.UNKNOWN));
    }

    @Test
    void the_node_id_is_displayed_only_if_two_nodes_share_a_name() {
        meet(ONE, "left");
        meet(TWO, "right");
        assertThat(names.of(ONE, List.of(ONE, TWO))).isEqualTo("left");
        assertThat(names.of(ONE, List.of(ONE, CHOSEN))).isEqualTo("left (" + ONE + ")");
        assertThat(names.of(CHOSEN, List.of(ONE, CHOSEN))).isEqualTo("left");

        meet(TWO, "left");
        assertThat(names.of(TWO, List.of(ONE, TWO))).isEqualTo("left (" + TWO + ")");
        assertThat(names.of(TWO, List.of(TWO))).isEqualTo("left");
    }

    @Test
    void a_host_name_with_a_newline_is_ignored() {
        meet(ONE, "left\nright");
        assertThat(names.of(ONE, List.of(ONE))).isEqualTo(ONE.name());
    }

    @Test
    void a_node_id_chosen_by_an_operator_is_not_mistaken_for_a_generated_id() {
        assertThat(NodeIdFile.isGenerated(new NodeId(UUID.randomUUID().toString())))
                .isTrue();
        assertThat(NodeIdFile.isGenerated(CHOSEN)).isFalse();
    }

    @Test
    @Tag("cluster")
    void a_node_remembers_the_host_name_of_a_peer_after_the_peer_dies() throws IOException {
        try (Fabric fabric = new Fabric(2)) {
            Membership named = fabric.start(1, "left");
            Membership plain = fabric.start(2);
            Await.until("both have joined", () -> fabric.agree(1, 2));
            assertThat(named.nameOf(named.self())).isEqualTo("left");
            assertThat(named.nameOf(plain.self())).isEqualTo("lb-2");

            fabric.kill(1);
            Await.until("node 1 is declared dead", () -> fabric.agree(2));
            assertThat(plain.nameOf(named.self())).isEqualTo("left");
        }
    }
}
