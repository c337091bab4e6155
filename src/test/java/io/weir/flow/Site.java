package io.weir.flow;

import io.weir.flow.FlowNode.Machine;
import io.weir.flow.ModelTables.Key;
import io.weir.flow.ModelTables.Way;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.sim.World;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/**
 * Simulates clients that talk to servers through a cluster. The simulated network either sends all packets to one node
 * (like VRRP) or spreads them over the nodes (like ECMP). The routing changes when {@link #reroute} is called or a node
 * stops forwarding.
 */
final class Site {

    private final World world;
    private final Duration timeout;
    private final int lagMs;
    private final Map<NodeId, Machine> machines = new LinkedHashMap<>();
    private final Set<NodeId> hostDies = new TreeSet<>();
    private final Set<NodeId> unready = new TreeSet<>();
    private final List<Conversation> conversations = new ArrayList<>();
    private final Set<NodeId> earlier;
    private long tables;
    private long lives;

    /**
     * Selects where the simulated router sends packets.
     *
     * <ul>
     * <li>0: all to the first node
     * <li>1: all to the second node
     * <li>2 or more: spread over the nodes by ECMP, with this value as the hash seed
     * </ul>
     */
    private int shuffle;

    /** A client's connection, as the client sees it. */
    static final class Conversation {
        final Key key;
        final Way way;
        final long opened;
        /** The hosts that had a copy of this connection {@code lagMs} after it was opened. */
        final Set<Machine> replicas = new HashSet<>();

        long lastPacket;
        boolean over;

        /**
         * Whether the connection was reset. This happens if a packet reaches a node before the flow is replicated
         * there.
         */
        boolean reset;

        Conversation(Key key, Way way, long opened) {
            this.key = key;
            this.way = way;
            this.opened = opened;
            this.lastPacket = opened;
        }
    }

    /**
     * Creates a simulated cluster.
     *
     * @param timeout the idle timeout of a flow
     * @param lagMs the time within which a new flow must be replicated to every reachable peer
     */
    Site(World world, int nodes, Duration timeout, int lagMs) {
        this(world, nodes, timeout, lagMs, Set.of());
    }

    /**
     * Creates a simulated cluster in which some nodes run an older version.
     *
     * @param earlier the nodes with the older version, which cannot replicate SNI-routed flows
     */
    Site(World world, int nodes, Duration timeout, int lagMs, Set<NodeId> earlier) {
        this.earlier = earlier;
        this.world = world;
        this.lagMs = lagMs;
        this.timeout = timeout;
        for (int i = 1; i <= nodes; i++) {
            NodeId id = new NodeId("lb-" + i);
            machines.put(id, machine());
            world.add(id, host -> {
                if (hostDies.contains(id) && host.boot() > 1) {
                    machines.put(id, machine()); // a reboot loses the flow tables
                    if (unready.add(id)) {
                        getReady(id, false);
                    }
                }
                if (world.random().nextBoolean()) {
                    hostDies.add(id);
                } else {
                    hostDies.remove(id);
                }
                return new FlowNode(host, machines.get(id), earlier);
            });
        }
        expire();
    }

    private Machine machine() {
        return new Machine(new ModelTables(
                () -> world.time() * 1_000_000, ++tables, 1 + world.random().nextInt(7), world::note));
    }

    ModelTables tables(NodeId id) {
        return machines.get(id).tables;
    }

    FlowExchange exchange(NodeId id) {
        return ((FlowNode) world.process(id).orElseThrow()).exchange();
    }

    List<Conversation> conversations() {
        return conversations;
    }

    /** Chooses how this node will fail: the whole host dies if {@code host} is true, otherwise only the process. */
    void dies(NodeId id, boolean host) {
        if (host) {
            hostDies.add(id);
        } else {
            hostDies.remove(id);
        }
    }

    /** Picks a new random routing, which changes the nodes that receive the clients' packets. */
    void reroute() {
        shuffle = world.random().nextInt(4);
    }

    /**
     * Whether the routers send packets to this node. A rebooted node gets none until it has been in sync with all its
     * peers for one second.
     */
    private boolean forwards(NodeId id) {
        return !unready.contains(id) && (world.process(id).isPresent() || !hostDies.contains(id));
    }

    private void getReady(NodeId id, boolean knew) {
        world.in(1_000, () -> {
            boolean knows = world.process(id).isPresent() && knowsAll(id);
            if (knew && knows) {
                unready.remove(id);
            } else {
                getReady(id, knows);
            }
        });
    }

    private boolean knowsAll(NodeId id) {
        Set<NodeId> others = world.running();
        others.remove(id);
        Map<NodeId, ReplicationStatus.Peer> peers = exchange(id).status(0).peers();
        return others.stream()
                .allMatch(other -> peers.containsKey(other)
                        && peers.get(other).linked()
                        && peers.get(other).inSync());
    }

    private Optional<NodeId> route(Key key) {
        List<NodeId> forwarding =
                machines.keySet().stream().filter(this::forwards).toList();
        if (forwarding.isEmpty()) {
            return Optional.empty();
        }
        int place = shuffle < 2 ? shuffle : (key.client().port() + shuffle) * 31;
        return Optional.of(forwarding.get(place % forwarding.size()));
    }

    /**
     * Waits for the maximum replication lag, then records which hosts have the connection's flow. The simulation later
     * checks that these hosts never send the connection to a different target.
     */
    private void recordReplicas(Conversation conversation) {
        world.in(
                lagMs,
                () -> machines.values().stream()
                        .filter(machine -> machine.tables.way(conversation.key).equals(Optional.of(conversation.way)))
                        .forEach(conversation.replicas::add));
    }

    private void expire() {
        world.in(1_000, () -> {
            machines.forEach((id, machine) -> {
                if (forwards(id)) {
                    machine.tables.expire(timeout);
                }
            });
            expire();
        });
    }

    /**
     * Opens connections at random times within the next {@code withinMs}. Each connection sends some packets, with
     * pauses between them.
     */
    void clients(int count, int withinMs) {
        for (int i = 0; i < count; i++) {
            int port = 1_000 + i;
            world.in(world.random().nextInt(withinMs), () -> open(key(port)));
        }
    }

    private static Key key(int port) {
        boolean v6 = port % 3 == 0;
        IpAddress client = v6
                ? new IpAddress(IpAddress.Family.V6, 0x2001_0db8_0000_0000L, port)
                : new IpAddress(IpAddress.Family.V4, 0, 0x0a000000L + port % 5);
        IpAddress vip = IpAddress.parse(v6 ? "2001:db8::80" : "192.0.2.80");
        return new Key(
                port % 4 == 0 ? Protocol.UDP : Protocol.TCP, new Flow.Peer(client, port), new Flow.Peer(vip, 443));
    }

    Optional<Conversation> open(Key key) {
        return route(key).map(node -> {
            Conversation conversation = new Conversation(key, way(node, key), world.time());
            conversations.add(conversation);
            tables(node).open(key, conversation.way);
            world.note(() -> key.client() + " connects through " + node + " to " + conversation.way);
            recordReplicas(conversation);
            next(conversation);
            return conversation;
        });
    }

    /**
     * Picks a target for a new connection. Some TCP connections, chosen at random, simulate SNI routing: they get a
     * fixed target and a random TCP sequence offset.
     */
    private Way way(NodeId node, Key key) {
        if (key.protocol() == Protocol.TCP
                && !earlier.contains(node)
                && world.random().nextBoolean()) {
            return new Way(
                    Endpoint.of("10.1.0.1", 8080),
                    "web",
                    Optional.of(Flows.splice(world.random())),
                    Optional.empty(),
                    Optional.empty());
        }
        return new Way(Endpoint.of("10.1.0." + (1 + lives++ % 250), 8080), "web");
    }

    boolean canHold(NodeId node, Way way) {
        return way.splice().isEmpty() || !earlier.contains(node);
    }

    private void next(Conversation conversation) {
        Random random = world.random();
        int pause = random.nextInt(4) == 0 ? 8_000 : 800;
        world.in(1 + random.nextInt(pause), () -> {
            if (!conversation.over) {
                packet(conversation);
            }
        });
    }

    private void packet(Conversation conversation) {
        route(conversation.key).ifPresent(node -> {
            Optional<Way> way = tables(node).packet(conversation.key);
            conversation.lastPacket = world.time();
            if (way.isEmpty()) {
                world.note(() -> conversation.key.client() + " is not known by " + node);
                conversation.reset = world.time() - conversation.opened > lagMs
                        && world.process(node).isPresent()
                        && canHold(node, conversation.way)
                        && knowsAll(node);
                conversation.over = true;
            } else if (!way.get().equals(conversation.way)) {
                conversation.over = true;
                if (conversation.replicas.contains(machines.get(node))) {
                    throw new AssertionError(conversation.key.client() + " was routed to "
                            + conversation.way + ", and " + node + " sends it to "
                            + way.get() + world.history());
                }
            } else if (world.random().nextInt(30) == 0) {
                world.note(() -> conversation.key.client() + " closes through " + node);
                conversation.over = true;
                tables(node).close(conversation.key);
                world.in(500 + world.random().nextInt(10_000), () -> open(conversation.key));
            }
        });
        next(conversation);
    }
}
