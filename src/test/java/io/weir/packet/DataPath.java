package io.weir.packet;

import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.HalfOpenTargets;
import io.weir.dataplane.flows.KernelInspection;
import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.dataplane.flows.ReplicaTables;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.TestRun;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.stats.IndexLookup;
import io.weir.stats.diagnosis.ExplainQuery;
import io.weir.stats.diagnosis.Prediction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/**
 * Loads the real BPF programs, with private maps, and runs test packets through them. Nothing is attached to an
 * interface. The calling thread must be in the test's network namespace ({@link PacketNamespace}).
 */
public final class DataPath implements AutoCloseable {

    static final byte POISON = (byte) 0xa5;

    private final PacketNamespace namespace;
    private final BpfObjects objects;
    private final int capacity;
    private final SetupWriter installation;
    private final DataPathTables tables;
    private final CounterReader counters;
    private final FlowCommands replicaCommands;
    private final ProgramRunner runner;
    private int connectionLimit;
    private KernelReplicaTable replicas;
    private SniTables hellos;
    private boolean poisoned;
    private Modes modes = Modes.NONE;
    private Pooling pooling = Pooling.NONE;
    // A cached copy of the counters, read after the last packet. Null if they must be read again.
    private Counters cachedCounters;

    /** Creates a data path whose empty flow tables have room for the given number of connections. */
    public DataPath(PacketNamespace namespace, int connectionLimit) {
        this.capacity = Math.max(connectionLimit, Row.DEFAULT_CAPACITY);
        this.namespace = namespace;
        this.objects = BpfObjectCache.acquire(capacity);
        this.installation = new SetupWriter(objects, namespace);
        this.tables = new DataPathTables(objects);
        this.counters = new CounterReader(objects, tables);
        this.replicaCommands = new FlowCommands(objects);
        this.runner = new ProgramRunner(objects, namespace);
        setConnectionLimit(connectionLimit);
    }

    /**
     * The result of one packet.
     *
     * @param frame the resulting packet
     * @param changed the counters that the packet changed
     */
    public record Outcome(Hook.Verdict verdict, byte[] frame, Counters changed) {}

    /** Sets whether the programs' scratch memory is filled with junk before each packet. */
    public void setPoisoned(boolean enabled) {
        poisoned = enabled;
    }

    /** Runs the callback without filling the BPF scratch memory with junk; see {@link #setPoisoned}. */
    void withoutPoison(Runnable packets) {
        boolean wasPoisoned = poisoned;
        poisoned = false;
        try {
            packets.run();
        } finally {
            poisoned = wasPoisoned;
        }
    }

    /** Sets the connection limit for the next {@link #install}. The limit must not exceed the flow table's capacity. */
    public void setConnectionLimit(int limit) {
        if (limit != connectionLimit) {
            connectionLimit = limit;
            tables.limitTotals(limit);
        }
    }

    public void install(Setup setup) {
        cachedCounters = null;
        installation.write(setup.withMaxFlows(Math.min(connectionLimit, setup.maxFlows())));
        if (!modes.equals(Modes.NONE)) {
            modes.write(objects, namespace);
        }
        if (!pooling.equals(Pooling.NONE)) {
            pooling.write(objects);
        }
        tables.setBucketCount(setup.buckets());
        tables.setLimits(setup.limits());
    }

    /** Changes the MAC address of a test host in the kernel's neighbour table. */
    public void setNeighbour(Role role, Mac mac) {
        for (Family family : Family.values()) {
            namespace.shell("ip neighbour replace " + role.address(family) + " lladdr " + mac + " dev "
                    + role.side().device() + " nud permanent");
        }
    }

    /** Temporarily adds an IP address to this host without telling Weir, as if the daemon were stopped. */
    void withLocalAddress(IpAddress address, Runnable steps) {
        namespace.shell("ip route add local " + address + " dev lo table local");
        try {
            steps.run();
        } finally {
            namespace.shell("ip route del local " + address + " dev lo table local");
        }
    }

    /** Empties the flow table, but does not reset the per-target counters. */
    public void clearFlows() {
        tables.clearFlows();
        tables.setFlowCount(0);
        cachedCounters = null;
    }

    /** Runs the flow expiry timer as often as possible until the work completes. Throws if the work fails. */
    void expireDuring(CompletableFuture<?> work) throws Exception {
        while (!work.isDone()) {
            objects.startExpiry(); // each restart makes the timer fire early
            try {
                work.get(2, TimeUnit.MILLISECONDS);
            } catch (TimeoutException stillRunning) {
                continue;
            }
        }
        work.join();
    }

    /**
     * Writes a configuration and the forwarding modes to the BPF maps. The modes stay in effect for later
     * configurations.
     */
    public void install(Setup setup, Modes newModes) {
        boolean isFirst = modes.equals(Modes.NONE) && !newModes.equals(Modes.NONE);
        modes = newModes;
        install(setup);
        if (isFirst) {
            Modes.clearPortIndex(objects);
        }
    }

    /** Sets the load balancing options. They take effect when the next configuration is installed. */
    void setPooling(Pooling newPooling) {
        if (pooling.equals(Pooling.NONE) != newPooling.equals(Pooling.NONE)) {
            Pooling.clearState(objects, newPooling);
        }
        pooling = newPooling;
    }

    public BpfObjects objects() {
        return objects;
    }

    public DataPathTables tables() {
        return tables;
    }

    ProgramRunner runner() {
        return runner;
    }

    /** Returns the SNI routing part of the data path. The first call loads its BPF programs. */
    SniTables hellos() {
        if (hellos == null) {
            hellos = new SniTables(objects, tables, namespace.tap());
        }
        return hellos;
    }

    /** Returns the table of replicated flows. Using it can change counters, so the cached counters are discarded. */
    public KernelReplicaTable replicas() {
        cachedCounters = null;
        // Created late, so that the table knows the source addresses that the first configuration has numbered.
        if (replicas == null) {
            replicas = ReplicaTables.of(
                    objects,
                    replicaCommands,
                    Setup.HZ,
                    () -> Map.of(Setup.PROXY, Setup.PROXY_NAME, Setup.OTHER_PROXY, Setup.OTHER_PROXY_NAME));
        }
        return replicas;
    }

    /**
     * Sends one frame through the data path.
     *
     * @param side the interface that receives the frame
     */
    public Outcome run(Hook hook, Side side, byte[] frame) {
        return run(hook, side, frame, 0);
    }

    /**
     * Runs the data path on a frame.
     *
     * @param gsoSize the GSO segment size, or 0. Only TC programs see this size
     */
    public Outcome run(Hook hook, Side side, byte[] frame, int gsoSize) {
        Counters before = cachedCounters == null ? counters() : cachedCounters;
        Result result = process(hook, side, frame, gsoSize);
        Counters after = counters();
        cachedCounters = after;
        return new Outcome(result.verdict(), result.frame(), after.since(before));
    }

    /** Discards the cached counters, so that earlier changes are not attributed to the next packet. */
    void invalidateCounters() {
        cachedCounters = null;
    }

    /** The action that a BPF program took, and the frame as the program left it. */
    public record Result(Hook.Verdict verdict, byte[] frame) {}

    /** Like {@link #run}, but does not read the counters. */
    public Result process(Hook hook, Side side, byte[] frame, int gsoSize) {
        if (poisoned) {
            fillScratch();
        }
        TestRun.Result result = runProgram(hook, side, frame, gsoSize);
        Hook.Verdict verdict = hook.verdict(result.action());
        if (hook != Hook.XDP || verdict != Hook.Verdict.PASSED) {
            return new Result(verdict, result.packet());
        }
        if (!Arrays.equals(result.packet(), frame)) {
            throw new AssertionError("XDP modified a packet that it passed to the kernel");
        }
        return process(Hook.INGRESS, side, frame, gsoSize);
    }

    /**
     * Turns off simulated checksum offload. Tests that resize packets must do this. {@code bpf_skb_change_tail} discards
     * skb->csum, but some kernels still verify that sum after BPF_PROG_TEST_RUN, and fail with EBADMSG (errno 74).
     */
    public void disableChecksumOffload(boolean disabled) {
        runner.disableChecksumOffload(disabled);
    }

    /**
     * Enables the queue for out-of-order IP fragments. The data path queues a fragment by redirecting it to an
     * interface. Any interface will do here, because these tests never transmit the redirected packets.
     */
    void enableFragmentQueue() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment queue = NodeAbi.WaitingLine.LAYOUT.allocate(arena);
            NodeAbi.WaitingLine.INTERFACE.set(queue, namespace.index(Side.UNATTACHED));
            objects.map(MapShape.WAITING_LINES).update(SetupWriter.intSegment(0, arena), queue);
        }
    }

    /** Runs only the BPF program of this hook on a frame, and returns the raw result. Does not read the counters. */
    public TestRun.Result runProgram(Hook hook, Side side, byte[] frame, int gsoSize) {
        cachedCounters = null;
        return runner.run(hook, side, frame, gsoSize);
    }

    int ifindex(Side side) {
        return namespace.index(side);
    }

    /** Returns the frames that the data path has injected into the client-side interface since the last call. */
    List<byte[]> injected() {
        return namespace.tap().drain();
    }

    /** Runs the BPF program behind {@code weir explain} for a connection that arrives on the clients' interface. */
    Prediction explain(ExplainQuery query) {
        IndexLookup emptyLookup = new IndexLookup() {
            @Override
            public Optional<String> proxy(int number) {
                return Optional.empty();
            }

            @Override
            public Optional<Endpoint> target(int index) {
                return Optional.empty();
            }
        };
        try (FlowCommands commands = new FlowCommands(objects);
                KernelInspection inspection =
                        new KernelInspection(objects, commands, new Jiffies(Setup.HZ), emptyLookup)) {
            return inspection.predict(query, namespace.index(Side.CLIENTS));
        }
    }

    /** Counts the half-open flows that a drain of this target would wait for. A tunnel can use either of its addresses. */
    long halfOpenForDrain(Role target) {
        try (FlowCommands commands = new FlowCommands(objects)) {
            var flows = new HalfOpenTargets(objects, new Jiffies(Setup.HZ), commands::now, System::nanoTime);
            return Stream.of(Family.values())
                    .mapToLong(family -> flows.count(Setup.PROXY, Setup.index(target, family)))
                    .sum();
        }
    }

    public Counters counters() {
        return counters.read();
    }

    /** The number of active flows from a proxy to a target. */
    public long activeFlows(int proxy, int target) {
        return counters.activeFlows(proxy, target);
    }

    void fillScratch() {
        fill(objects.map(MapShape.SCRATCH));
        if (hellos != null) {
            fill(objects.map(MapShape.HELLO_SCRATCH));
        }
    }

    private static void fill(BpfMap scratch) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(scratch.valueSize(), 8);
            value.fill(POISON);
            scratch.update(SetupWriter.intSegment(0, arena), value);
        }
    }

    @Override
    public void close() {
        replicaCommands.close();
        tables.close();
        installation.close();
        BpfObjectCache.release(objects, capacity, hellos != null);
    }
}
