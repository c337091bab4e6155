package io.weir.sim;

import io.weir.model.NodeId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * A simulated cluster: nodes, their network, and a virtual clock. All events run one after the other in one thread, and all
 * random choices come from one seed, so the same seed gives the same history. After each event, all invariants are checked.
 */
public final class World {

    /** The start time of the wall clock. It is in 2026, so that a backward clock jump never gives a negative time. */
    private static final long EPOCH = 1_770_000_000_000L;

    /** An unreachable peer is declared dead after a random time between these two bounds. */
    private static final int MIN_DETECTION_MS = 800;

    private static final int MAX_DETECTION_MS = 3_000;

    private static final int MAX_JOIN_DELAY_MS = 500;

    private final Random random;
    private final int tickMs;
    private final Map<NodeId, SimHost> hosts = new LinkedHashMap<>();
    private final Set<Pair> partitioned = new HashSet<>();
    private final PriorityQueue<ScheduledEvent> events = new PriorityQueue<>(
            Comparator.comparingLong(ScheduledEvent::timeMs).thenComparingLong(ScheduledEvent::sequence));
    private final List<Invariant> invariants = new ArrayList<>();
    private final List<String> trace = new ArrayList<>();
    private Faults faults = Faults.NONE;
    private boolean traced;
    private long time;
    private long nextSequence;
    private long steps;

    private record ScheduledEvent(long timeMs, long sequence, Runnable action) {}

    private record Invariant(String description, Supplier<Optional<String>> violation) {}

    /** @param random the source of all random choices, so that its seed reproduces the simulation */
    public World(Random random, int tickMs) {
        this.random = random;
        this.tickMs = tickMs;
    }

    /** Returns the milliseconds since the start of the simulation. */
    public long time() {
        return time;
    }

    /** The number of events so far. */
    public long steps() {
        return steps;
    }

    public Random random() {
        return random;
    }

    /** Keeps a history of events, which is reported when an invariant is violated. */
    public World traced() {
        traced = true;
        return this;
    }

    public void trace(Supplier<String> line) {
        if (traced) {
            trace.add(time + " " + line.get());
        }
    }

    public void faults(Faults newFaults) {
        faults = newFaults;
    }

    /**
     * Adds an invariant that is checked after each event.
     *
     * @param violation describes how the invariant is violated; empty if it holds
     */
    public void addInvariant(String description, Supplier<Optional<String>> violation) {
        invariants.add(new Invariant(description, violation));
    }

    /** Adds a node and starts it. {@code processFactory} creates the node's process, now and at each restart. */
    public void add(NodeId id, Function<Host, ? extends Process> processFactory) {
        hosts.put(id, new SimHost(this, id, processFactory));
        restart(id);
    }

    public Set<NodeId> allNodes() {
        return new TreeSet<>(hosts.keySet());
    }

    public Set<NodeId> running() {
        Set<NodeId> running = new TreeSet<>();
        hosts.values().stream().filter(host -> host.process.isPresent()).forEach(host -> running.add(host.id()));
        return running;
    }

    /** The node's current process; empty while the node is dead. */
    public Optional<Process> process(NodeId id) {
        return host(id).process;
    }

    /** Kills a node without a message to its peers. */
    public void kill(NodeId id) {
        trace(() -> "kill " + id);
        SimHost host = host(id);
        host.stop();
        others(id).forEach(other -> other.breakLink(id));
    }

    /** Shuts a node down cleanly. Its reachable peers receive its leave message. */
    public void leave(NodeId id) {
        trace(() -> id + " leaves");
        host(id).stop();
        others(id).forEach(other -> other.notifyPeerLeft(id));
    }

    /** Restarts a node under the same name. Kills the node first if it is still running. */
    public void restart(NodeId id) {
        trace(() -> "start " + id);
        if (host(id).process.isPresent()) {
            kill(id);
        }
        host(id).start();
        others(id)
                .filter(other -> !partitioned.contains(new Pair(id, other.id())))
                .forEach(other -> join(id, other.id()));
    }

    /** Separates these nodes from all others. */
    public void partition(Set<NodeId> side) {
        trace(() -> "partition " + side);
        for (NodeId node : allNodes()) {
            for (NodeId other : allNodes()) {
                if (side.contains(node) && !side.contains(other) && partitioned.add(new Pair(node, other))) {
                    host(node).breakLink(other);
                    host(other).breakLink(node);
                }
            }
        }
    }

    /** Repairs all network partitions, and reconnects the nodes that were separated. */
    public void heal() {
        trace(() -> "heal");
        Set<Pair> healed = new HashSet<>(partitioned);
        partitioned.clear();
        healed.stream().sorted().forEach(pair -> join(pair.low(), pair.high()));
    }

    public void jumpClock(NodeId id, long milliseconds) {
        trace(() -> "clock of " + id + " jumps by " + milliseconds + " ms");
        host(id).wallOffsetMs += milliseconds;
    }

    /** Schedules an action to run after the given simulated delay. */
    public void schedule(long milliseconds, Runnable action) {
        events.add(new ScheduledEvent(time + milliseconds, nextSequence++, action));
    }

    /** Advances the simulation by the given number of milliseconds. */
    public void run(long milliseconds) {
        long end = time + milliseconds;
        while (!events.isEmpty() && events.peek().timeMs() <= end) {
            ScheduledEvent next = events.remove();
            time = next.timeMs();
            next.action().run();
            steps++;
            checkInvariants();
        }
        time = end;
    }

    /** Ends all network faults and restarts all dead nodes. Then runs the simulation for the given time. */
    public void healAndRun(long milliseconds) {
        trace(() -> "end of faults");
        faults = Faults.NONE;
        heal();
        allNodes().stream().filter(id -> process(id).isEmpty()).forEach(this::restart);
        run(milliseconds);
    }

    private void checkInvariants() {
        for (Invariant invariant : invariants) {
            invariant.violation().get().ifPresent(violation -> {
                throw new AssertionError("after " + steps + " steps, at " + time + " ms, it is not true that "
                        + invariant.description() + ": " + violation + history());
            });
        }
    }

    /** Returns the recorded events, one per line. The text is empty unless {@link #traced} was called. */
    public String history() {
        return trace.isEmpty() ? "" : "\n" + String.join("\n", trace);
    }

    private void join(NodeId node, NodeId other) {
        long nodeBoot = host(node).bootId();
        long otherBoot = host(other).bootId();
        schedule(1 + random.nextInt(MAX_JOIN_DELAY_MS), () -> {
            boolean bothLive = host(node).isCurrentBoot(nodeBoot) && host(other).isCurrentBoot(otherBoot);
            if (bothLive
                    && !partitioned.contains(new Pair(node, other))
                    && !host(node).isLinked(other)) {
                long session = nextSequence++;
                host(node).link(other, session);
                host(other).link(node, session);
            }
        });
    }

    private Stream<SimHost> others(NodeId id) {
        return hosts.values().stream().filter(host -> !host.id().equals(id) && host.process.isPresent());
    }

    SimHost host(NodeId id) {
        return Objects.requireNonNull(hosts.get(id), () -> "no node " + id);
    }

    long randomDelayMs() {
        return 1 + random.nextInt(faults.maxDelayMs());
    }

    Faults faults() {
        return faults;
    }

    long detectionDelayMs() {
        return MIN_DETECTION_MS + random.nextInt(MAX_DETECTION_MS - MIN_DETECTION_MS);
    }

    int tickMs() {
        return tickMs;
    }

    long epoch() {
        return EPOCH;
    }

    /** Gossips a frame to all reachable nodes. Each copy is independently delayed, duplicated or lost. */
    void gossip(NodeId from, byte[] frame) {
        for (SimHost receiver : others(from).toList()) {
            int copies = random.nextDouble() < faults.duplication() ? 2 : 1;
            for (int i = 0; i < copies; i++) {
                if (!partitioned.contains(new Pair(from, receiver.id())) && random.nextDouble() >= faults.loss()) {
                    receiver.schedule(randomDelayMs(), process -> process.onGossip(frame.clone()));
                }
            }
        }
    }

    /** An unordered pair of nodes. The constructor sorts the two ids, so that (a, b) equals (b, a). */
    private record Pair(NodeId low, NodeId high) implements Comparable<Pair> {
        Pair {
            if (low.compareTo(high) > 0) {
                NodeId swapped = low;
                low = high;
                high = swapped;
            }
        }

        @Override
        public int compareTo(Pair other) {
            int byLow = low.compareTo(other.low);
            return byLow != 0 ? byLow : high.compareTo(other.high);
        }
    }
}
