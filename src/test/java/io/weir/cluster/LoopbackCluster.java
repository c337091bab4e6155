package io.weir.cluster;

import io.weir.cluster.link.Identity;
import io.weir.cluster.link.Keyring;
import io.weir.cluster.link.LinkSecurity;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import io.weir.cluster.link.TcpRelays;
import io.weir.model.Cluster;
import io.weir.model.Cluster.Detection;
import io.weir.model.Cluster.Gossip;
import io.weir.model.Cluster.Seed;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A test cluster on loopback addresses. The nodes connect through {@link TcpRelays}, so that a test can simulate a
 * partition. They are named lb-1, lb-2 and so on. Each node has all others as seeds.
 */
public final class LoopbackCluster implements AutoCloseable {

    public static final Keyring KEYS = Keyring.parse("keys", "01".repeat(32));

    /** Failure detector settings that detect a dead node in about two seconds. */
    static final Detection FAST_DETECTION = new Detection(Duration.ofMillis(250), Duration.ofMillis(150), 2, 3);

    private static final Gossip GOSSIP =
            new Gossip(Gossip.DEFAULT.interval(), Gossip.DEFAULT.fanout(), Duration.ofSeconds(1));

    private static final int PORT = 7946;

    /** A random loopback subnet, so that concurrent tests do not collide. */
    private final String subnetPrefix = "127." + ThreadLocalRandom.current().nextInt(1, 250) + "."
            + ThreadLocalRandom.current().nextInt(250) + ".";

    private final int size;
    private final TcpRelays network = new TcpRelays();
    private final Map<Integer, Membership> nodes = new LinkedHashMap<>();

    /** A simulated VIP through which nodes can join the cluster. Empty until {@link #addVip} is called. */
    private Optional<Seed> vip = Optional.empty();

    public LoopbackCluster(int size) throws IOException {
        this.size = size;
        for (int i = 1; i <= size; i++) {
            network.addRelay(subnetPrefix + (100 + i), subnetPrefix + i, PORT);
        }
    }

    private Cluster settings(int node, Detection detection) {
        List<Seed> seeds = Stream.concat(
                        IntStream.rangeClosed(1, size).mapToObj(i -> new Seed(subnetPrefix + (100 + i), PORT)),
                        vip.stream())
                .toList();
        return new Cluster(
                true,
                Optional.empty(),
                IpAddress.parse(subnetPrefix + node),
                PORT,
                Optional.of(IpAddress.parse(subnetPrefix + (100 + node))),
                seeds,
                GOSSIP,
                detection,
                Cluster.Sync.DEFAULT,
                Optional.empty(),
                false);
    }

    public static NodeId name(int node) {
        return new NodeId("lb-" + node);
    }

    public Membership start(int node) {
        return start(node, name(node), KEYS, FAST_DETECTION);
    }

    /**
     * Starts a node with the default failure detector. Use it if a test sends a frame only once: on a busy machine,
     * {@link #FAST_DETECTION} can declare a live node dead, and frames for a dead node are dropped.
     */
    Membership startWithDefaultDetection(int node) {
        return start(node, name(node), KEYS, Detection.DEFAULT);
    }

    public Membership start(int node, NodeId name, Keyring keyring, Detection detection) {
        return start(node, new Membership(name, Optional.empty(), settings(node, detection), keyring));
    }

    Membership start(int node, String hostName) {
        return start(node, new Membership(name(node), Optional.of(hostName), settings(node, FAST_DETECTION), KEYS));
    }

    private Membership start(int node, Membership membership) {
        nodes.put(node, membership);
        membership.start();
        return membership;
    }

    /** Creates the cluster transport of an impostor: a node that claims the name of a running member. */
    Links impostorLinks(int node, NodeId name) throws IOException {
        Identity identity = new Identity(
                name, new UUID(Long.MAX_VALUE, 0), new PeerAddress(subnetPrefix + (100 + node), PORT), Duration.ZERO);
        return new Links(
                IpAddress.parse(subnetPrefix + node),
                PORT,
                new LinkSecurity(KEYS, false),
                () -> identity,
                (_, _, _) -> {});
    }

    Membership node(int node) {
        return Optional.ofNullable(nodes.get(node)).orElseThrow();
    }

    /** Returns whether the given nodes all see each other, and no other node, as cluster members. */
    public boolean hasConverged(int... members) {
        List<NodeId> names =
                IntStream.of(members).mapToObj(LoopbackCluster::name).sorted().toList();
        return IntStream.of(members)
                .allMatch(member -> List.copyOf(node(member).liveNodes()).equals(names));
    }

    /** Stops a node abruptly, like {@code kill -9}. */
    public void kill(int node) {
        kill(node(node));
    }

    /** Stops a node as if it had crashed. The node is disconnected first, so no peer gets its leave message. */
    private static void kill(Membership node) {
        node.disconnect();
        Thread.ofVirtual().start(node::close);
    }

    /** Silently blocks the traffic between two nodes in both directions. */
    void partition(int first, int second) {
        network.cut(subnetPrefix + first, subnetPrefix + second);
        network.cut(subnetPrefix + second, subnetPrefix + first);
    }

    /** Gives a node a simulated VIP, through which later nodes can join the cluster. */
    void addVip(int node) throws IOException {
        vip = Optional.of(new Seed(subnetPrefix + 200, PORT));
        network.addRelay(subnetPrefix + 200, subnetPrefix + node, PORT);
    }

    /** Number of connections that the nodes have opened so far. */
    long connectionCount() {
        return network.connections();
    }

    /** Makes new connections to node {@code intended} arrive at node {@code actual} instead. */
    void redirect(int intended, int actual) {
        network.redirect(subnetPrefix + (100 + intended), subnetPrefix + actual);
    }

    void heal() {
        network.heal();
    }

    @Override
    public void close() throws IOException {
        network.heal();
        nodes.values().forEach(LoopbackCluster::kill);
        network.close();
    }
}
