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

    private static final NodeId GENERATED_1 = new NodeId("11111111-0000-4000-8000-000000000000");
    private static final NodeId GENERATED_2 = new NodeId("22222222-0000-4000-8000-000000000000");
    private static final NodeId CONFIGURED = new NodeId("left");

    private final NodeNames names = new NodeNames();

    private void addPeer(NodeId node, String host) {
        names.remember(new Identity(
                node,
                new UUID(0, 1),
                new PeerAddress("192.0.2.1", 7946),
                Duration.ZERO,
                Optional.of(host),
                Identity.Readiness.UNKNOWN));
    }

    @Test
    void the_node_id_is_displayed_only_if_two_nodes_share_a_name() {
        addPeer(GENERATED_1, "left");
        addPeer(GENERATED_2, "right");
        assertThat(names.of(GENERATED_1, List.of(GENERATED_1, GENERATED_2))).isEqualTo("left");
        assertThat(names.of(GENERATED_1, List.of(GENERATED_1, CONFIGURED))).isEqualTo("left (" + GENERATED_1 + ")");
        assertThat(names.of(CONFIGURED, List.of(GENERATED_1, CONFIGURED))).isEqualTo("left");

        addPeer(GENERATED_2, "left");
        assertThat(names.of(GENERATED_2, List.of(GENERATED_1, GENERATED_2))).isEqualTo("left (" + GENERATED_2 + ")");
        assertThat(names.of(GENERATED_2, List.of(GENERATED_2))).isEqualTo("left");
    }

    @Test
    void a_host_name_with_a_newline_is_ignored() {
        addPeer(GENERATED_1, "left\nright");
        assertThat(names.of(GENERATED_1, List.of(GENERATED_1))).isEqualTo(GENERATED_1.name());
    }

    @Test
    void a_node_id_chosen_by_an_operator_is_not_mistaken_for_a_generated_id() {
        assertThat(NodeIdFile.isGenerated(new NodeId(UUID.randomUUID().toString())))
                .isTrue();
        assertThat(NodeIdFile.isGenerated(CONFIGURED)).isFalse();
    }

    @Test
    @Tag("cluster")
    void a_node_remembers_the_host_name_of_a_peer_after_the_peer_dies() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(2)) {
            Membership named = cluster.start(1, "left");
            Membership unnamed = cluster.start(2);
            Await.until("both have joined", () -> cluster.hasConverged(1, 2));
            assertThat(named.nameOf(named.self())).isEqualTo("left");
            assertThat(named.nameOf(unnamed.self())).isEqualTo("lb-2");

            cluster.kill(1);
            Await.until("node 1 is declared dead", () -> cluster.hasConverged(2));
            assertThat(unnamed.nameOf(named.self())).isEqualTo("left");
        }
    }
}
