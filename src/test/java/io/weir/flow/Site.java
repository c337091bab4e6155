package io.weir.flow;

import io.weir.flow.FlowNode.KernelState;
import io.weir.flow.ModelTables.FlowRoute;
import io.weir.flow.ModelTables.Key;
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
    private final Duration idleTimeout;
    private final int lagMs;
    private final Map<NodeId, KernelState> kernels = new LinkedHashMap<>();
    private final Set<NodeId> failWholeHost = new TreeSet<>();
    private final Set<NodeId> unready = new TreeSet<>();
    private final List<SimulatedConnection> connections = new ArrayList<>();
    private final Set<NodeId> olderNodes;
    private long lastTableId;
    private long nextTarget;

    /**
     * Selects where the simulated router sends packets.
     *
     * <ul>
     * <li>0: all to the first node
     * <li>1: all to the second node
     * <li>2 or more: spread over the nodes by ECMP, with this value as the hash seed
     * </ul>
     */
    private int routing;

    /** A client's connection, as the client sees it. */
    static final class SimulatedConnection {
        final Key key;
        final FlowRoute route;
        final long openedAt;
        /** The hosts to which this connection was replicated in time. */
        final Set<KernelState> replicas = new HashSet<>();

        long lastPacketAt;
        boolean closed;

        /**
         * Whether the connection was reset. This happens if a packet reaches a node before the flow is replicated
         * there.
         */
        boolean reset;

        SimulatedConnection(Key key, FlowRoute route, long openedAt) {
            this.key = key;
            this.route = route;
            this.openedAt = openedAt;
            this.lastPacketAt = openedAt;
        }
    }

    /**
     * Creates a simulated cluster.
     *
     * @param idleTimeout the idle timeout of a flow
     * @param lagMs the time within which a new flow must be replicated to every reachable peer
     */
    Site(World world, int nodes, Duration idleTimeout, int lagMs) {
        this(world, nodes, idleTimeout, lagMs, Set.of());
    }

    /**
     * Creates a simulated cluster in which some nodes run an older version.
     *
     * @param olderNodes the nodes with the older version, which cannot replicate SNI-routed flows
     */
    Site(World world, int nodes, Duration idleTimeout, int lagMs, Set<NodeId> olderNodes) {
        this.olderNodes = olderNodes;
        this.world = world;
        this.lagMs = lagMs;
        this.idleTimeout = idleTimeout;
        for (int i = 1; i <= nodes; i++) {
            NodeId id = new NodeId("lb-" + i);
            kernels.put(id, newKernel());
            world.add(id, host -> {
                if (failWholeHost.contains(id) && host.bootId() > 1) {
                    kernels.put(id, newKernel()); // a reboot loses the flow tables
                    if (unready.add(id)) {
                        scheduleReadinessCheck(id, false);
                    }
                }
                if (world.random().nextBoolean()) {
                    failWholeHost.add(id);
                } else {
                    failWholeHost.remove(id);
                }
                return new FlowNode(host, kernels.get(id), olderNodes);
            });
        }
        scheduleExpiry();
    }

    private KernelState newKernel() {
        return new KernelState(new ModelTables(
                () -> world.time() * 1_000_000,
                ++lastTableId,
                1 + world.random().nextInt(7),
                world::trace));
    }

    ModelTables tables(NodeId id) {
        return kernels.get(id).tables;
    }

    FlowExchange exchange(NodeId id) {
        return ((FlowNode) world.process(id).orElseThrow()).exchange();
    }

    List<SimulatedConnection> connections() {
        return connections;
    }

    /** Sets whether a failure of this node kills the whole host or only the process. */
    void setFailureMode(NodeId id, boolean wholeHost) {
        if (wholeHost) {
            failWholeHost.add(id);
        } else {
            failWholeHost.remove(id);
        }
    }

    /** Picks a new random routing, which changes the nodes that receive the clients' packets. */
    void reroute() {
        routing = world.random().nextInt(4);
    }

    /**
     * Whether the routers send packets to this node. A rebooted node gets none until it has been in sync with all its
     * peers for one second.
     */
    private boolean forwards(NodeId id) {
        return !unready.contains(id) && (world.process(id).isPresent() || !failWholeHost.contains(id));
    }

    private void scheduleReadinessCheck(NodeId id, boolean wasInSync) {
        world.schedule(1_000, () -> {
            boolean inSync = world.process(id).isPresent() && isInSyncWithAllPeers(id);
            if (wasInSync && inSync) {
                unready.remove(id);
            } else {
                scheduleReadinessCheck(id, inSync);
            }
        });
    }

    private boolean isInSyncWithAllPeers(NodeId id) {
        Set<NodeId> others = world.running();
        others.remove(id);
        Map<NodeId, ReplicationStatus.Peer> peers = exchange(id).status(0).peers();
        return others.stream()
                .allMatch(other -> peers.containsKey(other)
                        && peers.get(other).linked()
                        && peers.get(other).inSync());
    }

    private Optional<NodeId> ingressNode(Key key) {
        List<NodeId> forwarding =
                kernels.keySet().stream().filter(this::forwards).toList();
        if (forwarding.isEmpty()) {
            return Optional.empty();
        }
        int index = routing < 2 ? routing : (key.client().port() + routing) * 31;
        return Optional.of(forwarding.get(index % forwarding.size()));
    }

    /**
     * Waits for the maximum replication lag, then records which hosts have the connection's flow. The simulation later
     * checks that these hosts never send the connection to a different target.
     */
    private void recordReplicas(SimulatedConnection connection) {
        world.schedule(
                lagMs,
                () -> kernels.values().stream()
                        .filter(kernel -> kernel.tables.route(connection.key).equals(Optional.of(connection.route)))
                        .forEach(connection.replicas::add));
    }

    private void scheduleExpiry() {
        world.schedule(1_000, () -> {
            kernels.forEach((id, kernel) -> {
                if (forwards(id)) {
                    kernel.tables.expire(idleTimeout);
                }
            });
            scheduleExpiry();
        });
    }

    /**
     * Opens connections at random times within the next {@code withinMs}. Each connection sends some packets, with
     * pauses between them.
     */
    void scheduleClients(int count, int withinMs) {
        for (int i = 0; i < count; i++) {
            int port = 1_000 + i;
            world.schedule(world.random().nextInt(withinMs), () -> open(key(port)));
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

    Optional<SimulatedConnection> open(Key key) {
        return ingressNode(key).map(node -> {
            SimulatedConnection connection = new SimulatedConnection(key, pickRoute(node, key), world.time());
            connections.add(connection);
            tables(node).open(key, connection.route);
            world.trace(() -> key.client() + " connects through " + node + " to " + connection.route);
            recordReplicas(connection);
            scheduleNextPacket(connection);
            return connection;
        });
    }

    /** Picks a target for a new connection. Simulates SNI routing for some TCP connections. */
    private FlowRoute pickRoute(NodeId node, Key key) {
        if (key.protocol() == Protocol.TCP
                && !olderNodes.contains(node)
                && world.random().nextBoolean()) {
            return new FlowRoute(
                    Endpoint.of("10.1.0.1", 8080),
                    "web",
                    Optional.of(Flows.randomSplice(world.random())),
                    Optional.empty(),
                    Optional.empty());
        }
        return new FlowRoute(Endpoint.of("10.1.0." + (1 + nextTarget++ % 250), 8080), "web");
    }

    boolean supports(NodeId node, FlowRoute route) {
        return route.splice().isEmpty() || !olderNodes.contains(node);
    }

    private void scheduleNextPacket(SimulatedConnection connection) {
        Random random = world.random();
        int maxPauseMs = random.nextInt(4) == 0 ? 8_000 : 800;
        world.schedule(1 + random.nextInt(maxPauseMs), () -> {
            if (!connection.closed) {
                sendPacket(connection);
            }
        });
    }

    private void sendPacket(SimulatedConnection connection) {
        ingressNode(connection.key).ifPresent(node -> {
            Optional<FlowRoute> route = tables(node).receivePacket(connection.key);
            connection.lastPacketAt = world.time();
            if (route.isEmpty()) {
                world.trace(() -> connection.key.client() + " is not known by " + node);
                connection.reset = world.time() - connection.openedAt > lagMs
                        && world.process(node).isPresent()
                        && supports(node, connection.route)
                        && isInSyncWithAllPeers(node);
                connection.closed = true;
            } else if (!route.get().equals(connection.route)) {
                connection.closed = true;
                if (connection.replicas.contains(kernels.get(node))) {
                    throw new AssertionError(connection.key.client() + " was routed to "
                            + connection.route + ", and " + node + " sends it to "
                            + route.get() + world.history());
                }
            } else if (world.random().nextInt(30) == 0) {
                world.trace(() -> connection.key.client() + " closes through " + node);
                connection.closed = true;
                tables(node).close(connection.key);
                world.schedule(500 + world.random().nextInt(10_000), () -> open(connection.key));
            }
        });
        scheduleNextPacket(connection);
    }
}
