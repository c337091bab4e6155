package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Key;
import io.weir.flow.ModelTables.Shadow;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests which node owns a flow when its packets move to another node, and when nodes leave and return. */
class FlowOwnersTest {

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node one = nodes.add("lb-1");
    private final SideBySide.Node two = nodes.add("lb-2");

    @Test
    void replicated_flows_are_dropped_when_their_owner_restarts_with_replication_disabled() {
        nodes.carry(one, 100);
        nodes.leave(one);
        nodes.run(Duration.ofSeconds(20));
        assertThat(two.tables.shadows).hasSize(100);

        nodes.startUnshared(one);
        nodes.run(Duration.ofMillis(10));
        assertThat(two.tables.shadows).isEmpty();
        assertThat(two.exchange.isInSync()).isTrue();

        nodes.run(Duration.ofSeconds(60));
        assertThat(two.tables.own).isEmpty();
        assertThat(nodes.status(two).peers().get(one.id).told()).isFalse();
    }

    @Test
    void a_flow_with_two_owners_stays_replicated_if_one_owner_disables_replication() {
        SideBySide.Node three = nodes.add("lb-3");
        nodes.carry(one, 100);
        for (int second = 0; second < 3; second++) {
            three.packet(7);
            one.packet(7); // both nodes forward flow 7; the last node to report it counts as its owner
            nodes.run(Duration.ofSeconds(1));
        }
        nodes.leave(one);
        nodes.startUnshared(one);
        nodes.run(Duration.ofSeconds(1));

        assertThat(two.tables.shadows.keySet())
                .containsExactly(SideBySide.key(7))
                .isEqualTo(three.tables.own.keySet());
    }

    @Test
    void a_node_gets_back_in_sync_after_a_malformed_frame() {
        // Node one restarts with replication disabled. Node two then receives a malformed frame from node one.
        nodes.leave(one);
        nodes.startUnshared(one);
        nodes.run(Duration.ofSeconds(1));
        two.exchange.frame(one.id, new byte[] {FlowFrameWriter.VERSION, 0}, nodes.now());
        assertThat(two.exchange.isInSync()).isFalse();

        nodes.run(Duration.ofSeconds(2));
        assertThat(two.exchange.isInSync()).isTrue();
        assertThat(nodes.status(two).peers().get(one.id).restarts()).isLessThan(3);
    }

    @Test
    void flows_count_as_unreplicated_if_the_only_peer_has_replication_disabled() {
        nodes.carry(two, 50);
        assertThat(nodes.status(two).unprotected()).isZero();
        nodes.leave(one);
        nodes.startUnshared(one);
        nodes.run(Duration.ofSeconds(5));

        assertThat(nodes.status(two).unprotected()).isEqualTo(50);
    }

    @Test
    void flows_are_resent_when_their_owner_turns_replication_back_on() {
        nodes.carry(one, 100);
        nodes.leave(one);
        nodes.startUnshared(one);
        nodes.run(Duration.ofSeconds(1));
        nodes.restart(one, true);
        nodes.run(Duration.ofSeconds(2));

        assertThat(two.tables.shadows.keySet())
                .isEqualTo(one.tables.own.keySet())
                .hasSize(100);
        assertThat(two.exchange.isInSync()).isTrue();
        assertThat(nodes.status(two).unprotected()).isZero();
    }

    @Test
    void a_node_takes_over_a_flow_when_the_traffic_shifts_entirely_to_that_node() {
        SideBySide.Node three = nodes.add("lb-3");
        one.open(1);
        nodes.run(Duration.ofSeconds(1));
        for (int second = 0; second < 20; second++) {
            two.packet(1);
            nodes.run(Duration.ofSeconds(1));
        }

        assertThat(one.tables.own).isEmpty();
        assertThat(owner(one, 1)).contains(two.id);
        assertThat(owner(three, 1)).contains(two.id);
        two.close(1);
        nodes.run(Duration.ofMillis(10));
        assertThat(one.tables.shadows).isEmpty();
        assertThat(three.tables.shadows).isEmpty();
    }

    @Test
    void a_flow_has_two_owners_while_its_packets_reach_two_nodes() {
        one.open(1);
        nodes.run(Duration.ofSeconds(1));
        for (int second = 0; second < 60; second++) {
            one.packet(1);
            two.packet(1);
            nodes.run(Duration.ofSeconds(1));
        }

        assertThat(one.tables.own).hasSize(1);
        assertThat(two.tables.own).hasSize(1);
    }

    @Test
    void a_flow_that_expires_on_its_old_owner_is_replicated_back_from_its_new_owner() {
        // The flow times out on node one, while node two is still forwarding its packets.
        one.open(1);
        nodes.run(Duration.ofSeconds(1));
        two.packet(1);
        nodes.run(Duration.ofMillis(10));

        one.close(1); // simulates an idle timeout on node one
        nodes.run(Duration.ofMillis(10));
        assertThat(owner(one, 1)).contains(two.id);
    }

    @Test
    void survivors_divide_the_flows_of_a_dead_node_and_replicate_them_to_each_other() {
        SideBySide.Node three = nodes.add("lb-3");
        nodes.carry(one, 1_000);
        Set<Key> all = Set.copyOf(one.tables.own.keySet());
        nodes.kill(one);
        nodes.run(Duration.ofSeconds(1));

        assertThat(two.tables.own).hasSizeBetween(400, 600);
        assertThat(three.tables.own).hasSize(1_000 - two.tables.own.size());
        assertThat(two.tables.shadows.keySet()).isEqualTo(three.tables.own.keySet());
        assertThat(three.tables.shadows.keySet()).isEqualTo(two.tables.own.keySet());
        assertThat(all).containsAll(two.tables.own.keySet()).containsAll(three.tables.own.keySet());
    }

    @Test
    void surviving_nodes_take_over_all_flows_when_two_nodes_die_at_once() {
        SideBySide.Node three = nodes.add("lb-3");
        SideBySide.Node four = nodes.add("lb-4");
        nodes.carry(one, 1_000);
        nodes.kill(one, two, Duration.ofSeconds(1));
        nodes.run(Duration.ofSeconds(1));

        assertThat(three.tables.own).hasSizeBetween(400, 600);
        assertThat(four.tables.own).hasSize(1_000 - three.tables.own.size());
        assertThat(three.tables.shadows.keySet()).isEqualTo(four.tables.own.keySet());
        assertThat(four.tables.shadows.keySet()).isEqualTo(three.tables.own.keySet());
    }

    @Test
    void a_surviving_node_eventually_takes_over_the_unclaimed_flows_of_a_dead_node() {
        nodes.carry(one, 100);
        // The survivors split a dead node's flows among them. Here they are node two and "lb-3", a fake node that never
        // claims its half. So node two must take its own half at once, and the other half later.
        nodes.kill(one, Set.of(two.id, new NodeId("lb-3")));
        nodes.run(Duration.ofSeconds(1));
        assertThat(two.tables.own).hasSizeBetween(20, 80);

        nodes.run(Duration.ofSeconds(60));
        assertThat(two.tables.own).hasSize(100);
        assertThat(two.tables.shadows).isEmpty();
    }

    @Test
    void a_restarted_node_takes_over_the_flows_of_a_dead_peer() {
        nodes.carry(one, 100);
        nodes.kill(two);
        nodes.kill(one);
        nodes.start(two, true);
        nodes.run(Duration.ofSeconds(1));
        assertThat(nodes.status(two).peers().get(one.id).shadows()).isEqualTo(100);
        assertThat(two.tables.own).isEmpty(); // no takeover yet, because node one may only be restarting

        nodes.run(Duration.ofSeconds(30));
        assertThat(two.tables.own).hasSize(100);
        assertThat(two.tables.shadows).isEmpty();
        assertThat(nodes.status(two).peers()).isEmpty();
    }

    @Test
    void restarted_nodes_divide_the_flows_of_a_dead_peer() {
        SideBySide.Node three = nodes.add("lb-3");
        nodes.carry(one, 1_000);
        List.of(two, three, one).forEach(nodes::kill);
        nodes.start(two, true);
        nodes.start(three, true);
        nodes.run(Duration.ofSeconds(31));

        assertThat(two.tables.own).hasSizeBetween(400, 600);
        assertThat(two.tables.shadows.keySet())
                .isEqualTo(three.tables.own.keySet())
                .hasSize(1_000 - two.tables.own.size());
    }

    @Test
    void a_node_that_leaves_cleanly_and_returns_keeps_its_flows() {
        nodes.carry(one, 100);
        nodes.leave(one);
        nodes.run(Duration.ofSeconds(20));
        two.packet(7); // a packet of flow 7 arrives at node two, which therefore takes the flow over
        nodes.start(one, true);
        nodes.run(Duration.ofSeconds(60));

        assertThat(two.tables.own.keySet()).containsExactly(SideBySide.key(7));
        assertThat(two.tables.shadows).hasSize(99);
        assertThat(one.tables.own).hasSize(99);
    }

    @Test
    void peers_wait_30_seconds_before_dividing_the_flows_of_a_departed_node() {
        SideBySide.Node three = nodes.add("lb-3");
        nodes.carry(one, 1_000);
        nodes.leave(one);
        nodes.run(Duration.ofSeconds(29));
        assertThat(two.tables.own).isEmpty();

        nodes.run(Duration.ofSeconds(2));
        assertThat(two.tables.own).hasSizeBetween(400, 600);
        assertThat(two.tables.shadows.keySet())
                .isEqualTo(three.tables.own.keySet())
                .hasSize(1_000 - two.tables.own.size());
    }

    @Test
    void a_restarted_process_takes_over_the_flows_of_a_peer_that_rebooted_meanwhile() {
        // Node one reboots, which empties its tables. Node two only restarts its process, so it keeps its replicas and
        // takes the flows over.
        nodes.carry(one, 100);
        nodes.kill(two);
        nodes.kill(one);
        nodes.start(two, true);
        nodes.start(one, false);
        nodes.run(Duration.ofSeconds(1));

        assertThat(two.tables.own).hasSize(100);
        assertThat(one.tables.shadows.keySet()).isEqualTo(two.tables.own.keySet());
    }

    @Test
    void a_node_takes_over_the_flows_that_its_peer_lost_in_a_reboot() {
        nodes.carry(one, 100);
        nodes.restart(one, false);
        nodes.run(Duration.ofSeconds(1));

        assertThat(two.tables.own).hasSize(100);
        assertThat(one.exchange.isInSync()).isTrue();
        assertThat(one.tables.shadows.keySet()).isEqualTo(two.tables.own.keySet());
    }

    @Test
    void a_peer_drops_the_flows_that_ended_while_their_owner_was_restarting() {
        nodes.carry(one, 100);
        IntStream.range(0, 50).forEach(i -> one.tables.own.remove(SideBySide.key(i)));
        nodes.restart(one, true);
        nodes.run(Duration.ofSeconds(1));

        assertThat(two.tables.own).isEmpty();
        assertThat(two.tables.shadows.keySet())
                .isEqualTo(one.tables.own.keySet())
                .hasSize(50);
    }

    @Test
    void a_restarted_node_drops_stale_replicated_flows_during_its_initial_sync() {
        nodes.carry(one, 100);
        nodes.restart(two, true);
        IntStream.range(0, 30).forEach(one::close);
        nodes.run(Duration.ofSeconds(1));

        assertThat(two.exchange.isInSync()).isTrue();
        assertThat(two.tables.shadows.keySet())
                .isEqualTo(one.tables.own.keySet())
                .hasSize(70);
    }

    private static Optional<NodeId> owner(SideBySide.Node node, int number) {
        return Optional.ofNullable(node.tables.shadows.get(SideBySide.key(number)))
                .map(Shadow::owner);
    }
}
