package io.weir.flow;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * An in-memory model of the BPF flow table. It holds this node's own flows and replicas, which are copies of the flows
 * of peers. Like the pinned BPF map, it survives a restart of the process.
 */
final class ModelTables implements OwnFlows, Replicas {

    private static final Duration LAST_SEEN_RESOLUTION = Duration.ofSeconds(1);

    final Map<Key, OwnFlow> own = new LinkedHashMap<>();
    final Map<Key, ReplicaFlow> replicas = new LinkedHashMap<>();
    private final Map<NodeId, Long> peerTableIds = new HashMap<>();
    private final LongSupplier clock;
    private final long tableId;
    private final Consumer<Supplier<String>> trace;
    private final int flowsPerBatch;
    private BiConsumer<Boolean, FlowRecord> eventListener = (open, flow) -> {};

    /** The FIN and RST flags of each flow. For a peer's flow, these are the flags that the peer last reported. */
    final Map<Key, CloseFlags> closeFlags = new HashMap<>();

    int probeRequests;
    Duration probeMinAge = Duration.ZERO;
    long lostEvents;
    long capacity = Long.MAX_VALUE;
    boolean failOnPut;

    /** The table refuses to store a replica with this key. This simulates a full table. */
    Optional<Key> rejectedKey = Optional.empty();

    /**
     * Simulates a target that is missing from this node's configuration. The table still stores replicated flows to
     * this target, but reports that their target is unknown.
     */
    Optional<Endpoint> unknownTarget = Optional.empty();

    record Key(Protocol protocol, Flow.Peer client, Flow.Peer vip) {
        static Key of(FlowRecord flow) {
            return new Key(flow.protocol(), flow.client(), flow.vip());
        }
    }

    record FlowRoute(
            Endpoint target,
            String proxy,
            Optional<Flow.Splice> splice,
            Optional<TranslatedSource> source,
            Optional<DirectReturn> directReturn) {
        FlowRoute(Endpoint target, String proxy) {
            this(target, proxy, Optional.empty(), Optional.empty(), Optional.empty());
        }

        static FlowRoute of(FlowRecord flow) {
            return new FlowRoute(flow.target(), flow.proxy(), flow.splice(), flow.source(), flow.directReturn());
        }

        boolean matches(FlowRecord flow) {
            return target.equals(flow.target())
                    && splice.equals(flow.splice())
                    && source.equals(flow.source())
                    && directReturn.equals(flow.directReturn());
        }
    }

    /** @param lastSeenAt the time of the last packet, updated at most once a second as in the real data path */
    record OwnFlow(FlowRoute route, long createdAt, long lastSeenAt) {}

    record ReplicaFlow(NodeId owner, FlowRoute route, long createdAt, long updatedAt) {}

    ModelTables(LongSupplier clock, long tableId, int flowsPerBatch) {
        this(clock, tableId, flowsPerBatch, _ -> {});
    }

    /** @param trace receives a description of every change to the table, for debugging */
    ModelTables(LongSupplier clock, long tableId, int flowsPerBatch, Consumer<Supplier<String>> trace) {
        this.clock = clock;
        this.trace = trace;
        this.tableId = tableId;
        this.flowsPerBatch = flowsPerBatch;
    }

    /** Sets the callback for flow events. Its first argument is true if a flow was opened, and false if closed. */
    void onEvent(BiConsumer<Boolean, FlowRecord> consumer) {
        eventListener = consumer;
    }

    /** Simulates a packet that opens a connection to the given target. */
    void open(Key key, FlowRoute route) {
        close(key);
        addOwnFlow(key, route, clock.getAsLong());
    }

    /**
     * Simulates the arrival of a packet. If its flow was replicated from a peer, this node becomes the flow's owner.
     * Returns the flow's target, or empty if the flow is unknown.
     */
    Optional<FlowRoute> receivePacket(Key key) {
        OwnFlow ownFlow = own.get(key);
        if (ownFlow != null) {
            if (clock.getAsLong() - ownFlow.lastSeenAt() >= LAST_SEEN_RESOLUTION.toNanos()) {
                own.put(key, new OwnFlow(ownFlow.route(), ownFlow.createdAt(), clock.getAsLong()));
            }
            return Optional.of(ownFlow.route());
        }
        ReplicaFlow replica = replicas.remove(key);
        if (replica == null) {
            return Optional.empty();
        }
        addOwnFlow(key, replica.route(), replica.createdAt());
        return Optional.of(replica.route());
    }

    /** Returns the target to which the flow's next packet would be sent, or empty if the flow is unknown. */
    Optional<FlowRoute> route(Key key) {
        return Optional.ofNullable(own.get(key))
                .map(OwnFlow::route)
                .or(() -> Optional.ofNullable(replicas.get(key)).map(ReplicaFlow::route));
    }

    private void addOwnFlow(Key key, FlowRoute route, long createdAt) {
        trace.accept(() -> traceLine(key, "own flow to " + route.target()));
        own.put(key, new OwnFlow(route, createdAt, clock.getAsLong()));
        replicas.remove(key); // the new flow replaces a peer's flow with the same 5-tuple
        eventListener.accept(true, record(key, route, clock.getAsLong() - createdAt, 0));
    }

    void close(Key key) {
        OwnFlow ownFlow = own.remove(key);
        if (ownFlow != null) {
            trace.accept(() -> traceLine(key, "end " + ownFlow));
            eventListener.accept(false, record(key, ownFlow));
        }
    }

    private String traceLine(Key key, String action) {
        return key.client() + " in table " + tableId + ": " + action + "; it had " + own.get(key) + ", "
                + replicas.get(key);
    }

    void expire(Duration timeout) {
        List.copyOf(own.entrySet()).stream()
                .filter(entry -> clock.getAsLong() - entry.getValue().lastSeenAt() > timeout.toNanos())
                .forEach(entry -> close(entry.getKey()));
    }

    private FlowRecord record(Key key, OwnFlow ownFlow) {
        return record(
                        key,
                        ownFlow.route(),
                        clock.getAsLong() - ownFlow.createdAt(),
                        clock.getAsLong() - ownFlow.lastSeenAt())
                .withCloseFlags(closeFlags.getOrDefault(key, CloseFlags.NONE));
    }

    private FlowRecord record(Key key, ReplicaFlow replica) {
        return record(
                key, replica.route(), clock.getAsLong() - replica.createdAt(), clock.getAsLong() - replica.updatedAt());
    }

    private static FlowRecord record(Key key, FlowRoute route, long ageNanos, long idleNanos) {
        FlowRecord flow = new FlowRecord(
                key.protocol(),
                key.client(),
                key.vip(),
                route.target(),
                route.proxy(),
                Duration.ofNanos(ageNanos).toMillis(),
                Duration.ofNanos(idleNanos).truncatedTo(ChronoUnit.SECONDS).toMillis(),
                route.splice(),
                Optional.empty(),
                Optional.empty(),
                CloseFlags.NONE);
        return FlowCopies.withDirectReturn(FlowCopies.withSource(flow, route.source()), route.directReturn());
    }

    @Override
    public void probeIdle(Duration minAge) {
        probeMinAge = minAge;
        probeRequests++;
    }

    @Override
    public long count() {
        return own.size();
    }

    @Override
    public Scan scan() {
        List<Key> keys = new ArrayList<>(own.keySet());
        return new Scan() {
            private int next;

            @Override
            public boolean next(Consumer<FlowRecord> consumer) {
                for (int i = 0; i < flowsPerBatch && next < keys.size(); i++) {
                    Key key = keys.get(next++);
                    Optional.ofNullable(own.get(key)).ifPresent(ownFlow -> consumer.accept(record(key, ownFlow)));
                }
                return next < keys.size();
            }

            @Override
            public void close() {
                next = keys.size();
            }
        };
    }

    @Override
    public Optional<FlowRecord> find(FlowRecord flow) {
        Key key = Key.of(flow);
        return Optional.ofNullable(own.get(key)).map(ownFlow -> record(key, ownFlow));
    }

    @Override
    public long lostEvents() {
        return lostEvents;
    }

    @Override
    public long tableId() {
        return tableId;
    }

    @Override
    public Result put(NodeId owner, List<FlowRecord> flows) {
        if (failOnPut) {
            throw new IllegalStateException("simulated kernel error");
        }
        List<FlowRecord> kept = new ArrayList<>();
        List<FlowRecord> refused = new ArrayList<>();
        int stored = 0;
        for (FlowRecord flow : flows) {
            Key key = Key.of(flow);
            OwnFlow ownFlow = own.get(key);
            trace.accept(() -> traceLine(key, "put for " + owner + " as " + flow.target() + ", idle " + flow.idle()));
            if (ownFlow != null && keepsOwnership(ownFlow, flow)) {
                kept.add(flow);
                if (ownFlow.route().matches(flow) && !flow.closeFlags().isEmpty()) {
                    closeFlags.merge(
                            key, flow.closeFlags(), (own, peerFlags) -> new CloseFlags(own.bits() | peerFlags.bits()));
                }
            } else if (isOutdated(owner, flow)) {
                continue;
            } else if (rejectedKey.equals(Optional.of(key))
                    || replicas.size() >= capacity && !replicas.containsKey(key)) {
                refused.add(flow);
            } else {
                close(key);
                stored++;
                closeFlags.put(key, flow.closeFlags());
                replicas.put(
                        key,
                        new ReplicaFlow(
                                owner,
                                FlowRoute.of(flow),
                                clock.getAsLong() - flow.age().toNanos(),
                                clock.getAsLong()));
            }
        }
        List<FlowRecord> unknown = unknownTarget.stream()
                .flatMap(target -> flows.stream().filter(flow -> flow.target().equals(target)))
                .toList();
        return new Result(stored, kept, refused, unknown);
    }

    private boolean keepsOwnership(OwnFlow ownFlow, FlowRecord flow) {
        if (!ownFlow.route().matches(flow)) {
            return clock.getAsLong() - ownFlow.createdAt() < flow.age().toNanos();
        }
        Duration idle = Duration.ofNanos(clock.getAsLong() - ownFlow.lastSeenAt());
        return idle.compareTo(flow.idle()) < 0 || idle.compareTo(Duration.ofSeconds(2)) < 0;
    }

    /** Whether another peer has already sent a newer flow with the same 5-tuple. */
    private boolean isOutdated(NodeId owner, FlowRecord flow) {
        ReplicaFlow replica = replicas.get(Key.of(flow));
        return replica != null
                && !replica.owner().equals(owner)
                && !replica.route().matches(flow)
                && clock.getAsLong() - replica.createdAt() < flow.age().toNanos();
    }

    @Override
    public void remove(NodeId owner, List<FlowRecord> flows) {
        for (FlowRecord flow : flows) {
            trace.accept(() -> traceLine(Key.of(flow), "remove for " + owner));
            ReplicaFlow replica = replicas.get(Key.of(flow));
            if (replica != null && replica.owner().equals(owner)) {
                closeFlags.put(Key.of(flow), flow.closeFlags());
                replicas.remove(Key.of(flow));
            }
        }
    }

    @Override
    public void handOver(NodeId from, NodeId to, List<FlowRecord> flows) {
        for (FlowRecord flow : flows) {
            Key key = Key.of(flow);
            trace.accept(() -> traceLine(key, "of " + from + " to " + flow.target() + " handed over to " + to));
            replicas.computeIfPresent(
                    key,
                    (_, replica) ->
                            replica.owner().equals(from) && replica.route().matches(flow)
                                    ? new ReplicaFlow(to, replica.route(), replica.createdAt(), replica.updatedAt())
                                    : replica);
        }
    }

    @Override
    public long removeIf(NodeId owner, Predicate<FlowRecord> filter) {
        List<Key> keys = of(owner, filter);
        keys.forEach(key -> trace.accept(() -> traceLine(key, "drop for " + owner)));
        keys.forEach(replicas::remove);
        return keys.size();
    }

    @Override
    public long claim(NodeId owner, Predicate<FlowRecord> filter) {
        List<Key> keys = of(owner, filter);
        for (Key key : keys) {
            ReplicaFlow replica = replicas.remove(key);
            if (!own.containsKey(key)) {
                addOwnFlow(key, replica.route(), replica.createdAt());
            }
        }
        return keys.size();
    }

    private List<Key> of(NodeId owner, Predicate<FlowRecord> filter) {
        return replicas.entrySet().stream()
                .filter(entry -> entry.getValue().owner().equals(owner))
                .filter(entry -> filter.test(record(entry.getKey(), entry.getValue())
                        .withCloseFlags(closeFlags.getOrDefault(entry.getKey(), CloseFlags.NONE))))
                .map(Map.Entry::getKey)
                .toList();
    }

    @Override
    public Set<NodeId> owners() {
        return replicas.values().stream().map(ReplicaFlow::owner).collect(Collectors.toCollection(TreeSet::new));
    }

    @Override
    public OptionalLong tableId(NodeId owner) {
        Long tableId = peerTableIds.get(owner);
        return tableId == null ? OptionalLong.empty() : OptionalLong.of(tableId);
    }

    @Override
    public void setTableId(NodeId owner, long peerTableId) {
        peerTableIds.put(owner, peerTableId);
    }

    @Override
    public long count(NodeId owner) {
        return replicas.values().stream()
                .filter(replica -> replica.owner().equals(owner))
                .count();
    }

    @Override
    public long size() {
        return replicas.size();
    }

    @Override
    public long capacity() {
        return capacity;
    }
}
