package io.weir.bench;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Btf;
import io.weir.linux.bpf.MappedArray;
import io.weir.linux.bpf.TestRun;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;

/** Fills Weir's flow table, using the helper BPF programs in table.bpf.c. */
final class FlowTable implements AutoCloseable {

    /** The number of flows added per run of a BPF program. It must match table.bpf.c. */
    private static final int FLOWS_PER_RUN = 64;

    private final BenchObject object;
    private final MappedArray walks;
    private final StructMemory walk;
    private int firstFlow;

    /**
     * Loads the benchmark programs in table.bpf.c, which operate on existing BPF maps.
     *
     * @param maps looks up one of Weir's maps by name
     */
    FlowTable(Function<String, BpfMap> maps) {
        this(BenchObject.read("table"), maps);
    }

    /**
     * Loads table.bpf.o from the given checkout of Weir, because the flow table's layout can differ between versions.
     *
     * <p>The checkout must be at commit f321f1a or later. {@link #add} relies on field offsets that have been stable
     * since then.
     */
    FlowTable(Checkout checkout, Function<String, BpfMap> maps) throws IOException {
        this(Files.readAllBytes(checkout.root().resolve("target/bench-bpf/table.bpf.o")), maps);
    }

    private FlowTable(byte[] elf, Function<String, BpfMap> maps) {
        Map<String, BpfMap> shared = new HashMap<>();
        for (Btf.MapDeclaration map : Btf.ofObject(elf).maps()) {
            // These maps are not Weir's. Only older checkouts have "nat_entries".
            if (!map.name().equals("walks") && !map.name().equals("nat_entries")) {
                shared.put(map.name(), maps.apply(map.name()));
            }
        }
        object = BenchObject.load("table", elf, Map.of(), shared, "add_flows", "age_flows");
        walks = object.map("walks").map();
        walk = object.struct("walk", walks.value(0));
        try (MappedArray settings = maps.apply(MapShape.SETTINGS).map()) {
            walk.set("hz", settings.readInt(0, NodeAbi.Settings.HZ.offset()));
        }
    }

    /** The next hop towards the clients, which is stored in each added flow. */
    MemorySegment clientHop() {
        return walk.inner("hop", 0).memory();
    }

    /** Writes the template record from which the BPF program generates all flows. */
    private MemorySegment writeTemplate(Addresses addressPlan, int protocol) {
        MemorySegment entry = walk.inner("first", 0).memory().fill((byte) 0);
        MemorySegment flow = entry.asSlice(0, FlowAbi.Flow.LAYOUT.size());
        MemorySegment addresses = entry.asSlice(FlowAbi.Flow.LAYOUT.size());
        put(addresses, FlowAbi.FlowAddresses.CLIENT.offset(), addressPlan.client());
        put(addresses, FlowAbi.FlowAddresses.VIP.offset(), addressPlan.vip());
        put(addresses, FlowAbi.FlowAddresses.TARGET.offset(), addressPlan.target());
        FlowAbi.Flow.VIP_PORT.set(flow, Addresses.VIP_PORT);
        FlowAbi.Flow.PORT.set(flow, Addresses.TARGET_PORT);
        FlowAbi.Flow.PROTOCOL.set(flow, protocol);
        FlowAbi.Flow.FAMILY.set(flow, addressPlan.family());
        walk.set("client", addressPlan.clientWord());
        return flow;
    }

    private static void put(MemorySegment destination, long offset, byte[] bytes) {
        MemorySegment.copy(bytes, 0, destination, ValueLayout.JAVA_BYTE, offset, bytes.length);
    }

    /** Makes {@link #add} start after the first {@code flows} flows, so that new flows do not collide with them. */
    void skip(int flows) {
        firstFlow = Math.ceilDiv(flows, FLOWS_PER_RUN) * FLOWS_PER_RUN;
    }

    /**
     * Adds established flows.
     *
     * @param targets how many targets share the flows; 0 sends them all to {@code target}
     * @param jiffies the flows' timestamp
     */
    void add(
            Addresses addressPlan,
            int protocol,
            int count,
            int target,
            int targets,
            long jiffies,
            Consumer<MemorySegment> customizer) {
        MemorySegment flow = writeTemplate(addressPlan, protocol);
        FlowAbi.Flow.STATE.set(flow, FlowState.ESTABLISHED.ordinal());
        FlowAbi.Flow.TARGET.set(flow, target);
        FlowAbi.Flow.SEEN.set(flow, jiffies);
        FlowAbi.Flow.CREATED.set(flow, jiffies);
        FlowAbi.Flow.ACKNOWLEDGMENT.set(flow, jiffies);

        customizer.accept(flow);
        walk.set("next", firstFlow);
        walk.set("targets", targets);
        walk.set("missed", 0);
        int runs = Math.ceilDiv(count, FLOWS_PER_RUN);
        TestRun.packet(new byte[Frame.BYTES]).repeat(runs).run(object.program("add_flows"));
        if (walk.get("missed") != 0) {
            throw new IllegalStateException(walk.get("missed") + " flows could not be inserted");
        }
    }

    /**
     * Simulates steady traffic by spreading the flows' last-seen times over the last half second. Affects only the
     * address family of {@code addressPlan}.
     */
    void age(Addresses addressPlan) {
        writeTemplate(addressPlan, WeirTables.TCP);
        TestRun.packet(new byte[Frame.BYTES]).run(object.program("age_flows"));
    }

    @Override
    public void close() {
        walks.close();
        object.close();
    }
}
