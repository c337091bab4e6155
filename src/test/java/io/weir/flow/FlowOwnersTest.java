package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Key;
import io.weir.flow.ModelTables.ReplicaFlow;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which node owns a flow when its packets move to another node, and when nodes leave and return. */
class FlowOwnersTest {

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node node1 = nodes.add("lb-1");
    private final LockstepCluster.Node node2 = nodes.add("lb-2");

    @Test
    void replicated_flows_are_dropped_when_their_owner_restarts_with_replication_disabled() {
        nodes.openAndReplicate(node1, 100);
        nodes.leave(node1);
        nodes.run(Duration.ofSeconds(20));
        assertThat(node2.tables.replicas).hasSize(100);

        nodes.startWithoutReplication(node1);
        nodes.run(Duration.ofMillis(10));
        assertThat(node2.tables.replicas).isEmpty();
        assertThat(node2.exchange.isInSync()).isTrue();

        nodes.run(Duration.ofSeconds(60));
        assertThat(node2.tables.own).isEmpty();
        assertThat(nodes.status(node2).peers().get(node1.id).told()).isFalse();
    }

    /** Both node1 and node3 own flow 7. When node1 turns replication off, node2 must keep its copy of that flow. */
    @Test
    void a_flow_replicated_by_two_peers_is_kept_when_only_one_of_them_stops_replicating() {
        LockstepCluster.Node node3 = nodes.add("lb-3");
        nodes.openAndReplicate(node1, 100);
        for (int second = 0; second < 3; second++) {
            node3.receivePacket(7);
            node1.receivePacket(7); // both nodes forward flow 7; the last node to report it counts as its owner
            nodes.run(Duration.ofSeconds(1));
        }
        nodes.leave(node1);
        nodes.startWithoutReplication(node1);
        nodes.run(Duration.ofSeconds(1));

        assertThat(node2.tables.replicas.keySet())
                .containsExactly(LockstepCluster.key(7))
                .isEqualTo(node3.tables.own.keySet());
    }

    @Test
    void a_node_gets_back_in_sync_after_a_malformed_frame() {
        // Restart node1 with replication disabled. Then send a malformed frame from node1 to node2.
        nodes.leave(node1);
        nodes.startWithoutReplication(node1);
        nodes.run(Duration.ofSeconds(1));
        node2.exchange.onFrame(node1.id, new byte[] {FlowFrameWriter.VERSION, 0}, nodes.now());
        assertThat(node2.exchange.isInSync()).isFalse();

        nodes.run(Duration.ofSeconds(2));
        assertThat(node2.exchange.isInSync()).isTrue();
        assertThat(nodes.status(node2).peers().get(node1.id).restarts()).isLessThan(3);
    }

    @Test
    void flows_count_as_unreplicated_if_the_only_peer_has_replication_disabled() {
        nodes.openAndReplicate(node2, 50);
        assertThat(nodes.status(node2).unprotected()).isZero();
        nodes.leave(node1);
        nodes.startWithoutReplication(node1);
        nodes.run(Duration.ofSeconds(5));

        assertThat(nodes.status(node2).unprotected()).isEqualTo(50);
    }

    @Test
    void flows_are_resent_when_their_owner_turns_replication_back_on() {
        nodes.openAndReplicate(node1, 100);
        nodes.leave(node1);
        nodes.startWithoutReplication(node1);
        nodes.run(Duration.ofSeconds(1));
        nodes.restart(node1, true);
        nodes.run(Duration.ofSeconds(2));

        assertThat(node2.tables.replicas.keySet())
                .isEqualTo(node1.tables.own.keySet())
                .hasSize(100);
        assertThat(node2.exchange.isInSync()).isTrue();
        assertThat(nodes.status(node2).unprotected()).isZero();
    }

    @Test
    void a_flow_changes_owner_when_all_its_traffic_moves_to_another_node() {
        LockstepCluster.Node node3 = nodes.add("lb-3");
        node1.open(1);
        nodes.run(Duration.ofSeconds(1));
        for (int second = 0; second < 20; second++) {
            node2.receivePacket(1);
            nodes.run(Duration.ofSeconds(1));
        }

        assertThat(node1.tables.own).isEmpty();
        assertThat(owner(node1, 1)).contains(node2.id);
        assertThat(owner(node3, 1)).contains(node2.id);
        node2.close(1);
        nodes.run(Duration.ofMillis(10));
        assertThat(node1.tables.replicas).isEmpty();
        assertThat(node3.tables.replicas).isEmpty();
    }

    /** The old owner must give the flow up before its idle timeout, or it would reset the connection after a failback. */
    @ParameterizedTest
    @ValueSource(ints = {10, 300, 400, 480})
    void a_busy_flow_has_one_owner_within_four_seconds_of_a_failover(int packetIntervalMs) {
        nodes.openAndReplicate(node1, 1);
        node1.receivePacket(0);
        for (int packet = 0; packet < 4_000 / packetIntervalMs; packet++) {
            node2.receivePacket(0);
            nodes.run(Duration.ofMillis(packetIntervalMs));
        }

        assertThat(node1.tables.own).isEmpty();
        assertThat(node2.tables.own).hasSize(1);
    }

    @Test
    void a_flow_is_replicated_again_at_once_if_only_its_other_owner_has_timed_it_out() {
        nodes.openAndReplicate(node1, 1);
        node1.receivePacket(0);
        node2.receivePacket(0);
        nodes.run(Duration.ofMillis(10));

        node1.tables.closeFlags.put(LockstepCluster.key(0), new CloseFlags(CloseFlags.DELETED));
        node1.close(0);
        nodes.run(Duration.ofMillis(10));

        assertThat(node1.tables.replicas).containsOnlyKeys(LockstepCluster.key(0));
    }

    /** A node leaves the idle reset of a shared flow to the other owner, until a packet such as a probe's answer arrives. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void idle_flows_are_probed_after_the_death_of_a_peer_only_if_the_peer_shared_a_flow(boolean isShared) {
        nodes.openAndReplicate(node1, 1);
        node1.receivePacket(0);
        if (isShared) {
            node2.receivePacket(0);
        }
        nodes.run(Duration.ofMillis(10));
        int before = node1.tables.probeRequests;

        nodes.kill(node2);

        assertThat(node1.tables.probeRequests - before).isEqualTo(isShared ? 1 : 0);
    }

    @Test
    void idle_flows_are_probed_when_a_stopped_peer_that_shared_a_flow_does_not_return() {
        nodes.openAndReplicate(node1, 1);
        node1.receivePacket(0);
        node2.receivePacket(0);
        nodes.run(Duration.ofMillis(10));
        int before = node1.tables.probeRequests;

        nodes.leave(node2);
        nodes.run(Replication.LEAVE_GRACE.plusSeconds(1));

        assertThat(node1.tables.probeRequests - before).isOne();
    }

    @Test
    void a_flow_has_two_owners_while_its_packets_reach_two_nodes() {
        node1.open(1);
        nodes.run(Duration.ofSeconds(1));
        for (int second = 0; second < 60; second++) {
            node1.receivePacket(1);
            node2.receivePacket(1);
            nodes.run(Duration.ofSeconds(1));
        }

        assertThat(node1.tables.own).hasSize(1);
        assertThat(node2.tables.own).hasSize(1);
    }

    @Test
    void a_flow_stays_replicated_after_it_moves_to_another_node() {
        // The flow times out on node1 while node2 is still forwarding its packets.
        node1.open(1);
        nodes.run(Duration.ofSeconds(1));
        node2.receivePacket(1);
        nodes.run(Duration.ofMillis(10));

        node1.close(1); // simulates an idle timeout on node1
        nodes.run(Duration.ofMillis(10));
        assertThat(owner(node1, 1)).contains(node2.id);
    }

    @Test
    void survivors_divide_the_flows_of_a_dead_node_and_replicate_them_to_each_other() {
        LockstepCluster.Node node3 = nodes.add("lb-3");
        nodes.openAndReplicate(node1, 1_000);
        Set<Key> allKeys = Set.copyOf(node1.tables.own.keySet());
        nodes.kill(node1);
        nodes.run(Duration.ofSeconds(1));

        assertThat(node2.tables.own).hasSizeBetween(400, 600);
        assertThat(node3.tables.own).hasSize(1_000 - node2.tables.own.size());
        assertThat(node2.tables.replicas.keySet()).isEqualTo(node3.tables.own.keySet());
        assertThat(node3.tables.replicas.keySet()).isEqualTo(node2.tables.own.keySet());
        assertThat(allKeys).containsAll(node2.tables.own.keySet()).containsAll(node3.tables.own.keySet());
    }

    @Test
    void surviving_nodes_take_over_all_flows_when_two_nodes_die_at_once() {
        LockstepCluster.Node node3 = nodes.add("lb-3");
        LockstepCluster.Node node4 = nodes.add("lb-4");
        nodes.openAndReplicate(node1, 1_000);
        nodes.kill(node1, node2, Duration.ofSeconds(1));
        nodes.run(Duration.ofSeconds(1));

        assertThat(node3.tables.own).hasSizeBetween(400, 600);
        assertThat(node4.tables.own).hasSize(1_000 - node3.tables.own.size());
        assertThat(node3.tables.replicas.keySet()).isEqualTo(node4.tables.own.keySet());
        assertThat(node4.tables.replicas.keySet()).isEqualTo(node3.tables.own.keySet());
    }

    @Test
    void a_surviving_node_eventually_takes_over_the_unclaimed_flows_of_a_dead_node() {
        nodes.openAndReplicate(node1, 100);
        // Surviving nodes divide the flows of a dead node among themselves. Invent a second survivor, lb-3, so that
        // node2 takes only about half of the flows.
        nodes.kill(node1, Set.of(node2.id, new NodeId("lb-3")));
        nodes.run(Duration.ofSeconds(1));
        assertThat(node2.tables.own).hasSizeBetween(20, 80);

        // The imaginary node lb-3 never claims its share of the flows, so node2 must take them too.
        nodes.run(Duration.ofSeconds(60));
        assertThat(node2.tables.own).hasSize(100);
        assertThat(node2.tables.replicas).isEmpty();
    }

    @Test
    void a_restarted_node_takes_over_the_flows_of_a_dead_peer() {
        nodes.openAndReplicate(node1, 100);
        nodes.kill(node2);
        nodes.kill(node1);
        nodes.start(node2, true);
        nodes.run(Duration.ofSeconds(1));
        assertThat(nodes.status(node2).peers().get(node1.id).shadows()).isEqualTo(100);
        assertThat(node2.tables.own).isEmpty(); // no takeover yet, because node1 may only be restarting

        nodes.run(Duration.ofSeconds(30));
        assertThat(node2.tables.own).hasSize(100);
        assertThat(node2.tables.replicas).isEmpty();
        assertThat(nodes.status(node2).peers()).isEmpty();
    }

    @Test
    void restarted_nodes_divide_the_flows_of_a_dead_peer() {
        LockstepCluster.Node node3 = nodes.add("lb-3");
        nodes.openAndReplicate(node1, 1_000);
        List.of(node2, node3, node1).forEach(nodes::kill);
        nodes.start(node2, true);
        nodes.start(node3, true);
        nodes.run(Duration.ofSeconds(31));

        assertThat(node2.tables.own).hasSizeBetween(400, 600);
        assertThat(node2.tables.replicas.keySet())
                .isEqualTo(node3.tables.own.keySet())
                .hasSize(1_000 - node2.tables.own.size());
    }

    @Test
    void a_node_that_leaves_cleanly_and_returns_keeps_its_flows() {
        nodes.openAndReplicate(node1, 100);
        nodes.leave(node1);
        nodes.run(Duration.ofSeconds(20));
        node2.receivePacket(7); // makes node2 take over flow 7
        nodes.start(node1, true);
        nodes.run(Duration.ofSeconds(60));

        assertThat(node2.tables.own.keySet()).containsExactly(LockstepCluster.key(7));
        assertThat(node2.tables.replicas).hasSize(99);
        assertThat(node1.tables.own).hasSize(99);
    }

    @Test
    void the_flows_of_a_departed_node_are_redistributed_after_30_seconds() {
        LockstepCluster.Node node3 = nodes.add("lb-3");
        nodes.openAndReplicate(node1, 1_000);
        nodes.leave(node1);
        nodes.run(Duration.ofSeconds(29));
        assertThat(node2.tables.own).isEmpty();

        nodes.run(Duration.ofSeconds(2));
        assertThat(node2.tables.own).hasSizeBetween(400, 600);
        assertThat(node2.tables.replicas.keySet())
                .isEqualTo(node3.tables.own.keySet())
                .hasSize(1_000 - node2.tables.own.size());
    }

    @Test
    void a_restarted_node_takes_over_the_flows_of_a_peer_that_rebooted_meanwhile() {
        // node1 reboots and loses its flow table. node2 restarts only its process, so it still has replicas of node1's
        // flows.
        nodes.openAndReplicate(node1, 100);
        nodes.kill(node2);
        nodes.kill(node1);
        nodes.start(node2, true);
        nodes.start(node1, false);
        nodes.run(Duration.ofSeconds(1));

        assertThat(node2.tables.own).hasSize(100);
        assertThat(node1.tables.replicas.keySet()).isEqualTo(node2.tables.own.keySet());
    }

    @Test
    void a_node_takes_over_the_flows_that_its_peer_lost_in_a_reboot() {
        nodes.openAndReplicate(node1, 100);
        nodes.restart(node1, false);
        nodes.run(Duration.ofSeconds(1));

        assertThat(node2.tables.own).hasSize(100);
        assertThat(node1.exchange.isInSync()).isTrue();
        assertThat(node1.tables.replicas.keySet()).isEqualTo(node2.tables.own.keySet());
    }

    @Test
    void a_peer_drops_the_flows_that_ended_while_their_owner_was_restarting() {
        nodes.openAndReplicate(node1, 100);
        IntStream.range(0, 50).forEach(i -> node1.tables.own.remove(LockstepCluster.key(i)));
        nodes.restart(node1, true);
        nodes.run(Duration.ofSeconds(1));

        assertThat(node2.tables.own).isEmpty();
        assertThat(node2.tables.replicas.keySet())
                .isEqualTo(node1.tables.own.keySet())
                .hasSize(50);
    }

    @Test
    void a_restarted_node_drops_stale_replicated_flows_during_its_initial_sync() {
        nodes.openAndReplicate(node1, 100);
        nodes.restart(node2, true);
        IntStream.range(0, 30).forEach(node1::close);
        nodes.run(Duration.ofSeconds(1));

        assertThat(node2.exchange.isInSync()).isTrue();
        assertThat(node2.tables.replicas.keySet())
                .isEqualTo(node1.tables.own.keySet())
                .hasSize(70);
    }

    private static Optional<NodeId> owner(LockstepCluster.Node node, int number) {
        return Optional.ofNullable(node.tables.replicas.get(LockstepCluster.key(number)))
                .map(ReplicaFlow::owner);
    }
}
