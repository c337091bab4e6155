package io.weir.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.NodeId;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class WorldTest {

    private static final NodeId NODE_1 = new NodeId("lb-1");
    private static final NodeId NODE_2 = new NodeId("lb-2");
    private static final NodeId NODE_3 = new NodeId("lb-3");

    /** Sends numbers to all linked peers and records the numbers that it receives. */
    private static final class Counter implements Process {
        private final Host host;
        private final Set<NodeId> linked = new TreeSet<>();
        private final Map<NodeId, List<Integer>> received = new HashMap<>();
        private int next;

        Counter(Host host) {
            this.host = host;
        }

        @Override
        public void tick() {
            next++;
            linked.forEach(peer -> host.offer(peer, Lane.FLOWS, new byte[] {(byte) next}));
            host.gossip(new byte[] {(byte) next});
        }

        @Override
        public void onPeerUp(NodeId peer) {
            linked.add(peer);
            received.put(peer, new ArrayList<>());
        }

        @Override
        public void onPeerDown(NodeId peer) {
            linked.remove(peer);
        }

        @Override
        public void onPeerDead(NodeId peer, Set<NodeId> survivors) {
            linked.remove(peer);
        }

        @Override
        public void onFrame(NodeId from, Lane lane, byte[] frame) {
            received.get(from).add((int) frame[0]);
        }
    }

    private static World world(Random random) {
        World world = new World(random, 50);
        List.of(NODE_1, NODE_2, NODE_3).forEach(id -> world.add(id, Counter::new));
        return world;
    }

    private static Counter counter(World world, NodeId id) {
        return (Counter) world.process(id).orElseThrow();
    }

    @Test
    void the_same_seed_gives_the_same_history() {
        assertThat(history(Seed.random(4))).isEqualTo(history(Seed.random(4)));
        assertThat(history(Seed.random(4))).isNotEqualTo(history(Seed.random(5)));
    }

    private static String history(Random random) {
        World world = world(random).traced();
        world.faults(Faults.LOSSY);
        Chaos.scheduleFaults(world, 20, 20_000);
        world.run(20_000);
        world.healAndRun(5_000);
        return world.history() + " " + world.steps() + " " + counter(world, NODE_1).received;
    }

    @Test
    void a_working_link_delivers_all_frames_in_order() {
        World world = world(Seed.random(1));
        world.faults(new Faults(0, 0, 400, 1000));
        world.run(5_000);

        List<Integer> received = counter(world, NODE_2).received.get(NODE_1);
        assertThat(received).hasSizeGreaterThan(30);
        for (int i = 1; i < received.size(); i++) {
            assertThat(received.get(i)).isEqualTo(received.get(i - 1) + 1);
        }
    }

    @Test
    void a_link_refuses_frames_beyond_its_capacity() {
        World world = world(Seed.random(1));
        world.run(1_000);
        world.faults(new Faults(0, 0, 10, 3));

        for (boolean accepted : new boolean[] {true, true, true, false}) {
            assertThat(counter(world, NODE_1).host.offer(NODE_2, Lane.FACTS, new byte[1]))
                    .isEqualTo(accepted);
        }
        world.run(100);
        assertThat(counter(world, NODE_1).host.offer(NODE_2, Lane.FACTS, new byte[1]))
                .isTrue();
    }

    @Test
    void a_partitioned_node_is_declared_dead_and_rejoins_when_the_partition_ends() {
        World world = world(Seed.random(1));
        world.run(1_000);

        world.partition(Set.of(NODE_1));
        world.run(4_000);
        assertThat(counter(world, NODE_1).linked).isEmpty();
        assertThat(counter(world, NODE_2).linked).containsExactly(NODE_3);

        world.healAndRun(1_000);
        assertThat(counter(world, NODE_1).linked).containsExactly(NODE_2, NODE_3);
    }

    @Test
    void restarting_a_simulated_node_creates_a_new_process_with_a_new_boot_number() {
        World world = world(Seed.random(1));
        world.run(1_000);
        Counter before = counter(world, NODE_1);

        world.kill(NODE_1);
        assertThat(world.process(NODE_1)).isEmpty();
        world.healAndRun(1_000);

        assertThat(counter(world, NODE_1)).isNotSameAs(before);
        assertThat(counter(world, NODE_1).host.bootId()).isEqualTo(2);
        assertThat(counter(world, NODE_2).linked).containsExactly(NODE_1, NODE_3);
    }

    @Test
    void a_violated_invariant_is_reported_with_the_event_history() {
        World world = world(Seed.random(1)).traced();
        world.addInvariant(
                "nobody ever counts to ten",
                () -> counter(world, NODE_1).next == 10 ? Optional.of("lb-1 did") : Optional.empty());

        assertThatThrownBy(() -> world.run(60_000))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("nobody ever counts to ten: lb-1 did")
                .hasMessageContaining("lb-1 sees lb-3 up");
    }
}
