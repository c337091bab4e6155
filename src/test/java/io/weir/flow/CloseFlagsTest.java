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

    private static final Duration MOMENT = Duration.ofMillis(300);
    private static final CloseFlags BOTH_FINS = new CloseFlags(CloseFlags.CLIENT_FIN | CloseFlags.TARGET_FIN);

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node owner = nodes.add("lb-1");
    private final SideBySide.Node peer = nodes.add("lb-2");

    @Test
    void close_flags_are_replicated_to_existing_peers_and_to_joining_nodes() {
        nodes.carry(owner, 2);
        for (CloseFlags flags : List.of(new CloseFlags(CloseFlags.RESET), CloseFlags.NONE, BOTH_FINS)) {
            owner.setCloseFlags(1, flags);
            nodes.run(MOMENT);
            assertThat(peer.tables.closeFlags).containsEntry(SideBySide.key(1), flags);
        }

        SideBySide.Node joining = nodes.add("lb-3");
        nodes.run(MOMENT);
        assertThat(joining.tables.closeFlags)
                .containsEntry(SideBySide.key(0), CloseFlags.NONE)
                .containsEntry(SideBySide.key(1), BOTH_FINS);
    }

    @Test
    void a_peer_too_old_to_support_tcp_close_flags_stays_in_sync() {
        nodes.carry(owner, 2);
        owner.setCloseFlags(0, BOTH_FINS);
        nodes.withoutCloseFlags.add(new NodeId("lb-3"));
        SideBySide.Node earlier = nodes.add("lb-3");
        nodes.run(MOMENT);
        owner.setCloseFlags(1, BOTH_FINS);
        nodes.run(SideBySide.DIGESTS.multipliedBy(2));

        assertThat(earlier.tables.shadows).hasSize(2);
        assertThat(earlier.tables.closeFlags.values()).containsOnly(CloseFlags.NONE);
        assertThat(nodes.status(earlier).peers().values()).allMatch(one -> one.repairs() == 0);

        owner.setCloseFlags(1, new CloseFlags(CloseFlags.DELETED));
        owner.close(1);
        nodes.run(MOMENT);
        assertThat(earlier.tables.shadows).containsOnlyKeys(SideBySide.key(0));
        assertThat(peer.tables.closeFlags.get(SideBySide.key(1)).isDeleted()).isTrue();
    }

    @Test
    void fin_flags_are_replicated_even_if_both_nodes_forward_the_flow() {
        nodes.carry(owner, 1);
        owner.packet(0);
        peer.packet(0);
        nodes.run(MOMENT);

        owner.setCloseFlags(0, BOTH_FINS);
        owner.close(0);
        nodes.run(MOMENT);

        assertThat(peer.tables.find(Flows.numbered(0)).orElseThrow().closeFlags())
                .isEqualTo(BOTH_FINS);
    }

    @Test
    void a_late_fin_event_does_not_recreate_a_closed_flow_on_the_peer() {
        nodes.carry(owner, 1);
        FlowRecord late = owner.tables.find(Flows.numbered(0)).orElseThrow().withCloseFlags(BOTH_FINS);
        owner.close(0);
        owner.exchange.owners.closeFlagsChanged(late, nodes.now(), nodes.now());
        nodes.run(MOMENT);
        assertThat(peer.tables.shadows).isEmpty();
    }

    /**
     * While a peer's process restarts, its BPF programs keep forwarding packets, but nothing reports the FINs among
     * them. The node that owns a connection can therefore miss its close. So after the restart, that node sends TCP
     * probes to find out which connections are still open.
     */
    @Test
    void a_node_probes_its_tcp_connections_after_a_peer_has_restarted_and_resynced() {
        nodes.carry(owner, 1);
        nodes.run(SideBySide.DIGESTS.multipliedBy(2));
        assertThat(owner.tables.probeRequests).isEqualTo(1);

        nodes.restart(peer, true);
        nodes.step();
        assertThat(owner.tables.probeRequests)
                .as("before the peer has the flows")
                .isEqualTo(1);
        nodes.run(MOMENT);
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
        for (int wrong : new int[] {0, 32}) {
            expected[expected.length - 1] = (byte) wrong;
            assertThatThrownBy(() -> FlowFrameReader.read(expected)).isInstanceOf(Frames.MalformedException.class);
        }
    }
}
