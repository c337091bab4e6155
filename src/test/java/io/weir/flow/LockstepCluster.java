package io.weir.flow;

import io.weir.flow.ModelTables.FlowRoute;
import io.weir.flow.ModelTables.Key;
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
final class LockstepCluster {

    static final Duration DIGEST_INTERVAL = Duration.ofSeconds(2);
    private static final long STEP_NANOS = 1_000_000;

    private final Map<NodeId, Node> liveNodes = new TreeMap<>();
    private final Deque<Runnable> inTransit = new ArrayDeque<>();
    private long now = 1_000_000_000;
    private long tables;

    /** Modifies frames in transit. An empty result drops the frame. */
    UnaryOperator<byte[]> frameFilter = frame -> frame;

    int maxInTransit = 1_000;

    /**
     * These nodes simulate an old version that cannot replicate SNI-routed flows. Changing this set does not affect
     * existing links between nodes.
     */
    final Set<NodeId> withoutSplices = new TreeSet<>();

    /** These nodes simulate an old version that can replicate SNI-routed flows, but not full NAT flows. */
    final Set<NodeId> withoutFullNat = new TreeSet<>();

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

        private void boot(boolean keepTables) {
            if (!keepTables) {
                tables = new ModelTables(() -> now, ++LockstepCluster.this.tables, 500);
            }
            exchange = new FlowExchange(id, tables, tables, new Random(now), DIGEST_INTERVAL.toNanos(), now);
            FlowExchange current = exchange;
            tables.onEvent((open, flow) -> {
                current.owners.onChange(open, flow, now, now);
            });
        }

        void open(int number) {
            open(number, "10.1.0.1:8080");
        }

        void open(int number, String target) {
            tables.open(key(number), new FlowRoute(Endpoint.parse(target), "web"));
        }

        void openSpliced(int number, int offset) {
            tables.open(key(number), FlowRoute.of(Flows.spliced(number, offset)));
        }

        void receivePacket(int number) {
            tables.receivePacket(key(number));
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
            FlowExchange peerExchange = peer.exchange;
            exchange.onLinkUp(
                    linkTo(peer.id, frame -> {
                        if (peerExchange == peer.exchange && liveNodes.containsKey(id)) {
                            peerExchange.onFrame(id, frame, now);
                        }
                    }),
                    now);
        }
    }

    private PeerLink linkTo(NodeId to, Consumer<byte[]> receiver) {
        FlowKind newestKind = withoutSplices.contains(to)
                ? FlowKind.PLAIN
                : withoutFullNat.contains(to)
                        ? FlowKind.SPLICED
                        : withoutCrossFamily.contains(to) ? FlowKind.DIRECT : FlowKind.NEWEST;
        return new TestLink(
                to, newestKind, newestKind.covers(FlowKind.DIRECT) && !withoutCloseFlags.contains(to), frame -> {
                    if (inTransit.size() >= maxInTransit) {
                        return false;
                    }
                    byte[] filtered = frameFilter.apply(frame);
                    if (filtered.length > 0) {
                        inTransit.add(() -> receiver.accept(filtered));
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
        for (Node other : liveNodes.values()) {
            other.link(node);
            node.link(other);
        }
        liveNodes.put(node.id, node);
    }

    /** Reconnects one node to another, which restarts the replication stream between them. */
    void relink(Node from, Node to) {
        from.link(to);
    }

    void kill(Node node) {
        Set<NodeId> survivors = new TreeSet<>(liveNodes.keySet());
        survivors.remove(node.id);
        kill(node, survivors);
    }

    void kill(Node node, Set<NodeId> survivors) {
        liveNodes.remove(node.id);
        liveNodes.values().forEach(other -> other.exchange.onPeerDead(node.id, survivors, now));
    }

    /**
     * Kills two nodes at once. The survivors detect the first death immediately, and the second after the given delay.
     */
    void kill(Node first, Node second, Duration delay) {
        liveNodes.remove(first.id);
        liveNodes.remove(second.id);
        Set<NodeId> presumedAlive = new TreeSet<>(liveNodes.keySet());
        presumedAlive.add(second.id);
        liveNodes.values().forEach(other -> other.exchange.onPeerDead(first.id, presumedAlive, now));
        run(delay);
        liveNodes.values().forEach(other -> other.exchange.onPeerDead(second.id, liveNodes.keySet(), now));
    }

    /** @param keepTables true to restart only the process and keep the flow tables, false to simulate a reboot */
    void restart(Node node, boolean keepTables) {
        liveNodes.remove(node.id);
        liveNodes.values().forEach(other -> other.exchange.onLinkDown(node.id));
        start(node, keepTables);
    }

    /** Shuts a node down cleanly. */
    void leave(Node node) {
        liveNodes.remove(node.id);
        liveNodes.values().forEach(other -> other.exchange.onPeerLeft(node.id, now));
    }

    /** Starts a node that was killed or has left. */
    void start(Node node, boolean keepTables) {
        node.boot(keepTables);
        join(node);
    }

    /** Restarts a stopped node with replication disabled. The node keeps its flow tables. */
    void startWithoutReplication(Node node) {
        for (Node other : liveNodes.values()) {
            DisabledReplication disabled = new DisabledReplication();
            other.exchange.onLinkUp(linkTo(node.id, frame -> disabled.frame(other.id, frame)), now);
            disabled.up(linkTo(other.id, frame -> other.exchange.onFrame(node.id, frame, now)));
        }
    }

    /** Opens this many flows on the node and waits until its peers know them. */
    void openAndReplicate(Node node, int flows) {
        IntStream.range(0, flows).forEach(node::open);
        run(Duration.ofSeconds(1));
    }

    void step() {
        now += STEP_NANOS;
        for (int remaining = inTransit.size(); remaining > 0; remaining--) {
            inTransit.remove().run();
        }
        liveNodes.values().forEach(node -> node.exchange.tick(now));
    }

    /** Advances the clock without running any node. */
    void advanceClock(Duration duration) {
        now += duration.toNanos();
    }

    void run(Duration duration) {
        for (long end = now + duration.toNanos(); now < end; ) {
            step();
        }
    }

    void compareDigests(Node node) {
        node.exchange.compareNow(now);
    }

    ReplicationStatus status(Node node) {
        return node.exchange.status(now);
    }
}
