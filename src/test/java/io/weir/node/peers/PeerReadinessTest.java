// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.Identity.Readiness;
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

    private static Readiness withReplicasOf(boolean isOutOfService, NodeId... owners) {
        return new Readiness(
                isOutOfService, Stream.of(owners).map(Readiness::nameHash).toList(), List.of());
    }

    @Test
    void a_node_detects_which_peer_still_has_replicas_from_a_failed_node() {
        ReplicationStatus.Peer inSync = new ReplicationStatus.Peer(true, true, true, 0, 0, 0, 0, 0, 0, 0, 0, 0);
        ReplicationStatus flows = new ReplicationStatus(
                Map.of(TWO, inSync, THREE, inSync), true, 0, 0, 9, 0, Duration.ZERO, Duration.ZERO, 0, 0);

        assertThat(new PeerReadiness(Map.of(TWO, withReplicasOf(false, SELF, THREE), THREE, Readiness.UNKNOWN))
                        .holderOfOrphans(SELF, flows))
                .isEmpty();
        assertThat(new PeerReadiness(
                                Map.of(TWO, withReplicasOf(false, THREE), THREE, withReplicasOf(true, TWO, ABSENT)))
                        .holderOfOrphans(SELF, flows))
                .contains(THREE);
    }

    /** Peers that are out of service are ignored. */
    @Test
    void a_node_detects_which_peer_is_missing_replicated_connections() {
        Readiness incomplete = new Readiness(false, List.of(), List.of(Readiness.nameHash(SELF)));
        Readiness incompleteOutOfService = new Readiness(true, List.of(), incomplete.incomplete());

        assertThat(new PeerReadiness(Map.of(TWO, incomplete)).peerMissingFlows(SELF))
                .contains(TWO);
        assertThat(new PeerReadiness(Map.of(TWO, incomplete)).peerMissingFlows(THREE))
                .isEmpty();
        assertThat(new PeerReadiness(Map.of(TWO, incompleteOutOfService)).peerMissingFlows(SELF))
                .isEmpty();
    }

    @Test
    void a_peer_counts_as_ready_if_its_version_is_too_old_to_report_readiness() {
        assertThat(new PeerReadiness(Map.of(TWO, withReplicasOf(true), THREE, Readiness.UNKNOWN)).inService())
                .containsExactly(THREE);
    }
}
