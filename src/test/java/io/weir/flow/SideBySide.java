package io.weir.flow;

import io.weir.flow.ModelTables.Key;
import io.weir.flow.ModelTables.Way;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/** Runs the flow replication of several nodes in one thread. Each frame takes one simulated millisecond to arrive. */
final class SideBySide {

    static final Duration DIGESTS = Duration.ofSeconds(2);
    private static final long STEP_NANOS = 1_000_000;

    private final Map<NodeId, Node> living = new TreeMap<>();
    private final Deque<Runnable> underway = new ArrayDeque<>();
    private long now = 1_000_000_000;
    private long tables;

    /** Modifies frames in transit. An empty result drops the frame. */
    UnaryOperator<byte[]> damage = frame -> frame;

    int room = 1_000;

    /**
     * These nodes simulate an old version that cannot replicate SNI-routed flows. Changing this set does not affect
     * existing links between nodes.
     */
    final Set<NodeId> earlier = new TreeSet<>();

    /** These nodes simulate an old version that can replicate SNI-routed flows, but not full NAT flows. */
    final Set<NodeId> withoutSources = new TreeSet<>();

    /** These nodes simulate an old version that cannot replicate the FIN and RST flags of flows. */
    final Set<NodeId> withoutCloseFlags = new TreeSet<>();

    /** These nodes simulate an old version that cannot replicate flows between IPv4 and IPv6. */
    final Set<NodeId> withoutCrossFamily = new TreeSet<>();

    final class Node {
        final NodeId id;
        ModelTables tables;
        FlowExchange exchange;

        private Node(NodeId id) {
            this.id = id;
            boot(false);
        }

        private void boot(boolean keeps) {
            if (!keeps) {
                tables = new ModelTables(() -> now, ++SideBySide.this.tables, 500);
            }
            exchange = new FlowExchange(id, tables, tables, new Random(now), DIGESTS.toNanos(), now);
            FlowExchange of = exchange;
            tables.onEvent((open, flow) -> {
                of.owners.changed(open, flow, now, now);
            });
        }

        void open(int number) {
            open(number, "10.1.0.1:8080");
        }

        void open(int number, String target) {
            tables.open(key(number), new Way(Endpoint.parse(target), "web"));
        }

        void splice(int number, int offset) {
            tables.open(key(number), Way.of(Flows.spliced(number, offset)));
        }

        void packet(int number) {
            tables.packet(key(number));
        }

        void setCloseFlags(int number, CloseFlags flags) {
            tables.closeFlags.put(key(number), flags);
            exchange.owners.closeFlagsChanged(
                    tables.find(Flows.numbered(number)).orElseThrow(), now, now);
        }

        void close(int number) {
            tables.close(key(number));
        }

        private void link(Node peer) {
            FlowExchange there = peer.exchange;
            exchange.up(
                    way(peer.id, frame -> {
                        if (there == peer.exchange && living.containsKey(id)) {
                            there.frame(id, frame, now);
                        }
                    }),
                    now);
        }
    }

    private PeerLink way(NodeId to, Consumer<byte[]> arrival) {
        FlowKind holds = earlier.contains(to)
                ? FlowKind.PLAIN
                : withoutSources.contains(to)
                        ? FlowKind.SPLICED
                        : withoutCrossFamily.contains(to) ? FlowKind.DIRECT : FlowKind.NEWEST;
        return new TestLink(to, holds, holds.covers(FlowKind.DIRECT) && !withoutCloseFlags.contains(to), frame -> {
            if (underway.size() >= room) {
                return false;
            }
            byte[] arriving = damage.apply(frame);
            if (arriving.length > 0) {
                underway.add(() -> arrival.accept(arriving));
            }
            return true;
        });
    }

    long now() {
        return now;
    }

    static Key key(int number) {
        return Key.of(Flows.numbered(number));
    }

    Node add(String name) {
        Node node = new Node(new NodeId(name));
        join(node);
        return node;
    }

    private void join(Node node) {
        for (Node other : living.values()) {
            other.link(node);
            node.link(other);
        }
        living.put(node.id, node);
    }

    /** Reconnects one node to another, which restarts the replication stream between them. */
    void relink(Node from, Node to) {
        from.link(to);
    }

    void kill(Node node) {
        Set<NodeId> survivors = new TreeSet<>(living.keySet());
        survivors.remove(node.id);
        kill(node, survivors);
    }

    void kill(Node node, Set<NodeId> survivors) {
        living.remove(node.id);
        living.values().forEach(other -> other.exchange.dead(node.id, survivors, now));
    }

    /**
     * Kills two nodes at once. The survivors detect the first death immediately, and the second after the given delay.
     */
    void kill(Node first, Node second, Duration between) {
        living.remove(first.id);
        living.remove(second.id);
        Set<NodeId> believed = new TreeSet<>(living.keySet());
        believed.add(second.id);
        living.values().forEach(other -> other.exchange.dead(first.id, believed, now));
        run(between);
        living.values().forEach(other -> other.exchange.dead(second.id, living.keySet(), now));
    }

    /** @param keeps true to restart only the process and keep the flow tables, false to simulate a reboot */
    void restart(Node node, boolean keeps) {
        living.remove(node.id);
        living.values().forEach(other -> other.exchange.down(node.id));
        start(node, keeps);
    }

    /** Shuts a node down cleanly. */
    void leave(Node node) {
        living.remove(node.id);
        living.values().forEach(other -> other.exchange.left(node.id, now));
    }

    /** Starts a node that was killed or has left. */
    void start(Node node, boolean keeps) {
        node.boot(keeps);
        join(node);
    }

    /** Restarts a stopped node with replication disabled. The node keeps its flow tables. */
    void startUnshared(Node node) {
        for (Node other : living.values()) {
            DisabledReplication unshared = new DisabledReplication();
            other.exchange.up(way(node.id, frame -> unshared.frame(other.id, frame)), now);
            unshared.up(way(other.id, frame -> other.exchange.frame(node.id, frame, now)));
        }
    }

    /** Opens this many flows on the node and waits until its peers know them. */
    void carry(Node node, int flows) {
        IntStream.range(0, flows).forEach(node::open);
        run(Duration.ofSeconds(1));
    }

    void step() {
        now += STEP_NANOS;
        for (int arriving = underway.size(); arriving > 0; arriving--) {
            underway.remove().run();
        }
        living.values().forEach(node -> node.exchange.tick(now));
    }

    /** Advances the clock without running any node. */
    void skip(Duration time) {
        now += time.toNanos();
    }

    void run(Duration time) {
        for (long end = now + time.toNanos(); now < end; ) {
            step();
        }
    }

    void compare(Node node) {
        node.exchange.compareNow(now);
    }

    ReplicationStatus status(Node node) {
        return node.exchange.status(now);
    }
}
