// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the replication of close flags, which record the FINs and RSTs that a flow has seen. */
class CloseFlagsTest {

    private static final Duration SETTLE_TIME = Duration.ofMillis(300);
    private static final CloseFlags BOTH_FINS = new CloseFlags(CloseFlags.CLIENT_FIN | CloseFlags.TARGET_FIN);

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node owner = nodes.add("lb-1");
    private final LockstepCluster.Node peer = nodes.add("lb-2");

    @Test
    void fin_and_rst_flags_are_replicated_to_all_peers() {
        nodes.openAndReplicate(owner, 2);
        for (CloseFlags flags : List.of(new CloseFlags(CloseFlags.RESET), CloseFlags.NONE, BOTH_FINS)) {
            owner.setCloseFlags(1, flags);
            nodes.run(SETTLE_TIME);
            assertThat(peer.tables.closeFlags).containsEntry(LockstepCluster.key(1), flags);
        }

        LockstepCluster.Node joining = nodes.add("lb-3");
        nodes.run(SETTLE_TIME);
        assertThat(joining.tables.closeFlags)
                .containsEntry(LockstepCluster.key(0), CloseFlags.NONE)
                .containsEntry(LockstepCluster.key(1), BOTH_FINS);
    }

    @Test
    void a_peer_too_old_to_support_tcp_close_flags_stays_in_sync() {
        nodes.openAndReplicate(owner, 2);
        owner.setCloseFlags(0, BOTH_FINS);
        nodes.withoutCloseFlags.add(new NodeId("lb-3"));
        LockstepCluster.Node olderPeer = nodes.add("lb-3");
        nodes.run(SETTLE_TIME);
        owner.setCloseFlags(1, BOTH_FINS);
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));

        assertThat(olderPeer.tables.replicas).hasSize(2);
        assertThat(olderPeer.tables.closeFlags.values()).containsOnly(CloseFlags.NONE);
        assertThat(nodes.status(olderPeer).peers().values()).allMatch(status -> status.repairs() == 0);

        owner.setCloseFlags(1, new CloseFlags(CloseFlags.DELETED));
        owner.close(1);
        nodes.run(SETTLE_TIME);
        assertThat(olderPeer.tables.replicas).containsOnlyKeys(LockstepCluster.key(0));
        assertThat(peer.tables.closeFlags.get(LockstepCluster.key(1)).isDeleted())
                .isTrue();
    }

    @Test
    void fin_flags_are_replicated_even_if_both_nodes_forward_the_flow() {
        nodes.openAndReplicate(owner, 1);
        owner.receivePacket(0);
        peer.receivePacket(0);
        nodes.run(SETTLE_TIME);

        owner.setCloseFlags(0, BOTH_FINS);
        owner.close(0);
        nodes.run(SETTLE_TIME);

        assertThat(peer.tables.find(Flows.numbered(0)).orElseThrow().closeFlags())
                .isEqualTo(BOTH_FINS);
    }

    @Test
    void a_late_fin_event_does_not_recreate_a_closed_flow_on_the_peer() {
        nodes.openAndReplicate(owner, 1);
        FlowRecord staleFlow =
                owner.tables.find(Flows.numbered(0)).orElseThrow().withCloseFlags(BOTH_FINS);
        owner.close(0);
        owner.exchange.owners.closeFlagsChanged(staleFlow, nodes.now(), nodes.now());
        nodes.run(SETTLE_TIME);
        assertThat(peer.tables.replicas).isEmpty();
    }

    /**
     * While a peer is down, it cannot report the FINs that it forwards. So the flows must be checked with keepalives
     * afterwards.
     */
    @Test
    void a_node_checks_for_dead_connections_after_a_peer_restarts() {
        nodes.openAndReplicate(owner, 1);
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));
        assertThat(owner.tables.probeRequests).isEqualTo(1);

        nodes.restart(peer, true);
        nodes.step();
        assertThat(owner.tables.probeRequests)
                .as("before the peer has the flows")
                .isEqualTo(1);
        nodes.run(SETTLE_TIME);
        assertThat(owner.tables.probeRequests).isEqualTo(2);
    }

    @Test
    void frame_version_6_appends_the_close_flags_to_each_flow_record() {
        FlowFrame.Head head = new FlowFrame.Head(7, 3, 0);
        FlowFrame open = new FlowFrame.Changes(head, List.of(new FlowFrame.Change(true, Flows.numbered(1))));
        FlowFrame closed = new FlowFrame.Changes(
                head, List.of(new FlowFrame.Change(true, Flows.numbered(1).withCloseFlags(BOTH_FINS))));
        byte[] expected = HexFormat.of().parseHex(HexFormat.of().formatHex(FlowFrameWriter.write(open)) + "03");
        expected[0] = 6;
        expected[expected.length - 20] = 32; // sets the "has close flags" bit in the 20-byte flow record

        assertThat(FlowFrameWriter.write(closed)).isEqualTo(expected);
        assertThat(FlowFrameReader.read(expected)).isEqualTo(closed);
        for (int invalidFlags : new int[] {0, 32}) {
            expected[expected.length - 1] = (byte) invalidFlags;
            assertThatThrownBy(() -> FlowFrameReader.read(expected)).isInstanceOf(Frames.MalformedException.class);
        }
    }
}
