// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.Identity.Standing;
import io.weir.flow.ReplicationStatus;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PeerReadinessTest {

    private static final NodeId SELF = new NodeId("lb-1");
    private static final NodeId TWO = new NodeId("lb-2");
    private static final NodeId THREE = new NodeId("lb-3");
    private static final NodeId ABSENT = new NodeId("lb-4");

    private static Standing holding(boolean isOut, NodeId... owners) {
        return new Standing(isOut, Stream.of(owners).map(Standing::mark).toList(), List.of());
    }

    @Test
    void a_node_finds_the_peer_that_holds_the_connections_of_a_dead_node() {
        ReplicationStatus.Peer inSync = new ReplicationStatus.Peer(true, true, true, 0, 0, 0, 0, 0, 0, 0, 0, 0);
        ReplicationStatus flows = new ReplicationStatus(
                Map.of(TWO, inSync, THREE, inSync), true, 0, 0, 9, 0, Duration.ZERO, Duration.ZERO, 0, 0);

        assertThat(new PeerReadiness(Map.of(TWO, holding(false, SELF, THREE), THREE, Standing.UNKNOWN))
                        .holderOfOrphans(SELF, flows))
                .isEmpty();
        assertThat(new PeerReadiness(Map.of(TWO, holding(false, THREE), THREE, holding(true, TWO, ABSENT)))
                        .holderOfOrphans(SELF, flows))
                .contains(THREE);
    }

    /** Also checks that the search ignores peers that are out of service. */
    @Test
    void a_node_detects_which_peer_is_missing_replicated_connections() {
        Standing lacks = new Standing(false, List.of(), List.of(Standing.mark(SELF)));
        Standing lacksAndIsOut = new Standing(true, List.of(), lacks.incomplete());

        assertThat(new PeerReadiness(Map.of(TWO, lacks)).lacking(SELF)).contains(TWO);
        assertThat(new PeerReadiness(Map.of(TWO, lacks)).lacking(THREE)).isEmpty();
        assertThat(new PeerReadiness(Map.of(TWO, lacksAndIsOut)).lacking(SELF)).isEmpty();
    }

    @Test
    void a_peer_counts_as_ready_if_its_version_is_too_old_to_report_readiness() {
        assertThat(new PeerReadiness(Map.of(TWO, holding(true), THREE, Standing.UNKNOWN)).inService())
                .containsExactly(THREE);
    }
}
