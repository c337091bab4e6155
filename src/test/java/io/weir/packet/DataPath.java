package io.weir.packet;

import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.KernelInspection;
import io.weir.dataplane.flows.ShadowTable;
import io.weir.dataplane.flows.ShadowTables;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.TestRun;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.stats.IndexLookup;
import io.weir.stats.diagnosis.Prediction;
import io.weir.stats.diagnosis.Question;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Loads the real BPF programs, with private maps, and runs test packets through them. Nothing is attached to an
 * interface. The calling thread must be in the test's network namespace ({@link Surroundings}).
 */
public final class DataPath implements AutoCloseable {

    static final byte POISON = (byte) 0xa5;

    private final Surroundings surroundings;
    private final BpfObjects objects;
    private final int connections;
    private final Installation installation;
    private final DataPathTables tables;
    private final CounterReader counters;
    private final FlowCommands shadowCommands;
    private final ShadowTable shadows;
    private final ProgramRunner runner;
    private int room;
    private Hellos hellos;
    private boolean poisoned;
    private Modes modes = Modes.NONE;
    private Pooling pooling = Pooling.NONE;
    // A cached copy of the counters, read after the last packet. Null if they must be read again.
    private Counters last;

    /** Creates a data path whose empty flow tables have room for the given number of connections. */
    public DataPath(Surroundings surroundings, int room) {
        this.connections = Math.max(room, Row.ROOMY);
        this.surroundings = surroundings;
        this.objects = SpareObjects.take(connections);
        this.installation = new Installation(objects, surroundings);
        this.tables = new DataPathTables(objects);
        this.counters = new CounterReader(objects, tables);
        this.shadowCommands = new FlowCommands(objects);
        this.shadows = ShadowTables.of(
                objects,
                shadowCommands,
                Setup.HZ,
                () -> Map.of(Setup.PROXY, Setup.PROXY_NAME, Setup.OTHER_PROXY, Setup.OTHER_PROXY_NAME));
        this.runner = new ProgramRunner(objects, surroundings);
        resize(room);
    }

    /**
     * The result of one packet.
     *
     * @param frame the resulting packet
     * @param changed the counters that the packet changed
     */
    public record Outcome(Hook.Verdict verdict, byte[] frame, Counters changed) {}

    /** Sets whether the programs' scratch memory is filled with junk before each packet. */
    public void poison(boolean poisons) {
        poisoned = poisons;
    }

    /** Runs the callback without filling the BPF scratch memory with junk before each packet. */
    void withoutPoison(Runnable packets) {
        boolean wasPoisoned = poisoned;
        poisoned = false;
        try {
            packets.run();
        } finally {
            poisoned = wasPoisoned;
        }
    }

    /**
     * Changes the connection limit without reloading the BPF programs. Takes effect at the next {@link #install}.
     *
     * @param limit the new limit; at most the tables' capacity, which is max(initial limit, {@link Row#ROOMY})
     */
    public void resize(int limit) {
        if (limit != room) {
            room = limit;
            tables.limitTotals(limit);
        }
    }

    public void install(Setup setup) {
        last = null;
        installation.write(setup.withFull(Math.min(room, setup.full())));
        if (!modes.equals(Modes.NONE)) {
            modes.write(objects, surroundings);
        }
        if (!pooling.equals(Pooling.NONE)) {
            pooling.write(objects);
        }
        tables.buckets(setup.buckets());
        tables.limits(setup.limits());
    }

    /** Changes the MAC address of a test host in the kernel's neighbour table. */
    public void neighbour(Role role, Mac mac) {
        for (Family family : Family.values()) {
            surroundings.change("ip neighbour replace " + role.address(family) + " lladdr " + mac + " dev "
                    + role.side().device() + " nud permanent");
        }
    }

    /**
     * Runs the steps with an extra IP address on this host. To simulate a stopped control plane, the address is not
     * written to the BPF maps.
     */
    void withLocalAddress(IpAddress address, Runnable steps) {
        surroundings.change("ip route add local " + address + " dev lo table local");
        try {
            steps.run();
        } finally {
            surroundings.change("ip route del local " + address + " dev lo table local");
        }
    }

    /** Empties the flow table, but does not reset the per-target counters. */
    public void forgetFlowsAlone() {
        tables.clearFlows();
        tables.pretend(0);
        last = null;
    }

    /** Runs the flow expiry timer as often as possible until the work completes. Throws if the work fails. */
    void expireDuring(CompletableFuture<?> work) throws Exception {
        while (!work.isDone()) {
            objects.startExpiry(); // restarting the timer makes it fire early and scan more of the flow table
            try {
                work.get(2, TimeUnit.MILLISECONDS);
            } catch (TimeoutException goesOn) {
                continue;
            }
        }
        work.join();
    }

    /**
     * Writes a configuration and the forwarding modes to the BPF maps. The modes stay in effect for later
     * configurations.
     */
    public void install(Setup setup, Modes wanted) {
        boolean isFirst = modes.equals(Modes.NONE) && !wanted.equals(Modes.NONE);
        modes = wanted;
        install(setup);
        if (isFirst) {
            Modes.forgetPorts(objects);
        }
    }

    /** Sets the load balancing options. They take effect when the next configuration is installed. */
    void pool(Pooling wanted) {
        if (pooling.equals(Pooling.NONE) != wanted.equals(Pooling.NONE)) {
            Pooling.forget(objects, wanted);
        }
        pooling = wanted;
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
    Hellos hellos() {
        if (hellos == null) {
            hellos = new Hellos(objects, tables, surroundings.tap());
        }
        return hellos;
    }

    /** Returns the table of replicated flows. Using it can change counters, so the cached counters are discarded. */
    public ShadowTable shadows() {
        last = null;
        return shadows;
    }

    /**
     * Runs a hook's BPF program on a frame that arrives on the interface {@code side}. At the egress hook, the outgoing
     * interface is always the client-facing one.
     */
    public Outcome run(Hook hook, Side side, byte[] frame) {
        return run(hook, side, frame, 0);
    }

    /**
     * Runs the data path on a frame.
     *
     * @param segment the GSO segment size, or 0. Only TC programs see this size
     */
    public Outcome run(Hook hook, Side side, byte[] frame, int segment) {
        Counters before = last == null ? counters() : last;
        Passage passage = pass(hook, side, frame, segment);
        Counters after = counters();
        last = after;
        return new Outcome(passage.verdict(), passage.frame(), after.since(before));
    }

    /** Discards the cached counters, so that earlier changes are not attributed to the next packet. */
    void rereadCounters() {
        last = null;
    }

    /** The action that a BPF program took, and the frame as the program left it. */
    public record Passage(Hook.Verdict verdict, byte[] frame) {}

    /** Like {@link #run}, but does not read the counters. */
    public Passage pass(Hook hook, Side side, byte[] frame, int segment) {
        if (poisoned) {
            fillScratch();
        }
        TestRun.Result result = hand(hook, side, frame, segment);
        Hook.Verdict verdict = hook.verdict(result.action());
        if (hook != Hook.XDP || verdict != Hook.Verdict.PASSED) {
            return new Passage(verdict, result.packet());
        }
        if (!Arrays.equals(result.packet(), frame)) {
            throw new AssertionError("XDP modified a packet that it passed to the kernel");
        }
        return pass(Hook.INGRESS, side, frame, segment);
    }

    /**
     * Turns off the simulation of NIC checksum offload (CHECKSUM_COMPLETE). Tests that resize packets need this: a
     * resize leaves the offloaded checksum stale, which makes BPF_PROG_TEST_RUN fail.
     */
    public void forgetSums(boolean forgets) {
        runner.forgetSums(forgets);
    }

    /**
     * Enables the queue for out-of-order IP fragments. The data path queues a fragment by redirecting it to an
     * interface. Any interface will do here, because these tests never transmit the redirected packets.
     */
    void openLine() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment line = NodeAbi.WaitingLine.LAYOUT.allocate(arena);
            NodeAbi.WaitingLine.INTERFACE.set(line, surroundings.index(Side.QUIET));
            objects.map(MapShape.WAITING_LINES).update(Installation.number(0, arena), line);
        }
    }

    /** Runs only the BPF program of this hook on a frame, and returns the raw result. Does not read the counters. */
    public TestRun.Result hand(Hook hook, Side side, byte[] frame, int segment) {
        last = null;
        return runner.run(hook, side, frame, segment);
    }

    /** Returns the frames that the data path has injected into the client-side interface since the last call. */
    List<byte[]> injected() {
        return surroundings.tap().take();
    }

    /** Runs the BPF program behind {@code weir explain} for a connection that arrives on the clients' interface. */
    Prediction explain(Question question) {
        IndexLookup nameless = new IndexLookup() {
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
                        new KernelInspection(objects, commands, new Jiffies(Setup.HZ), nameless)) {
            return inspection.predict(question, surroundings.index(Side.CLIENTS));
        }
    }

    public Counters counters() {
        return counters.read();
    }

    /** The number of active flows from a proxy to a target. */
    public long active(int proxy, int target) {
        return counters.active(proxy, target);
    }

    private void fillScratch() {
        fill(objects.map(MapShape.SCRATCH));
        if (hellos != null) {
            fill(objects.map(MapShape.HELLO_SCRATCH));
        }
    }

    private static void fill(BpfMap scratch) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(scratch.valueSize(), 8);
            value.fill(POISON);
            scratch.update(Installation.number(0, arena), value);
        }
    }

    @Override
    public void close() {
        shadowCommands.close();
        tables.close();
        installation.close();
        SpareObjects.keep(objects, connections, hellos != null);
    }
}
