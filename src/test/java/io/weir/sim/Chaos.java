package io.weir.sim;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/** Injects random faults into a simulated cluster. */
public final class Chaos {

    private static final long MAX_CLOCK_JUMP_MS = Duration.ofHours(2).toMillis();

    private Chaos() {}

    /**
     * Schedules node crashes, restarts, partitions and clock jumps at random times within {@code withinMs}. Each fault
     * picks a random node when it happens.
     */
    public static void scheduleFaults(World world, int events, int withinMs) {
        for (int i = 0; i < events; i++) {
            world.schedule(world.random().nextInt(withinMs), () -> injectFault(world));
        }
    }

    private static void injectFault(World world) {
        Random random = world.random();
        NodeId victim = List.copyOf(world.allNodes())
                .get(random.nextInt(world.allNodes().size()));
        switch (random.nextInt(6)) {
            case 0 -> world.kill(victim);
            case 1 -> world.restart(victim);
            case 2 -> world.partition(randomSubset(world));
            case 3 -> world.heal();
            case 4 -> world.jumpClock(victim, random.nextLong(-MAX_CLOCK_JUMP_MS, MAX_CLOCK_JUMP_MS));
            default -> world.faults(random.nextBoolean() ? Faults.LOSSY : Faults.NONE);
        }
    }

    private static Set<NodeId> randomSubset(World world) {
        Set<NodeId> nodes = new TreeSet<>(world.allNodes());
        nodes.removeIf(_ -> world.random().nextBoolean());
        return nodes;
    }
}
