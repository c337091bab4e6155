package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.SourceTable;
import io.weir.flow.FlowRecord;
import io.weir.flow.Replicas;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The flows that are replicated from peers (replicas). They are stored in the kernel's flow table, so they survive a
 * restart, and the data path can take them over even while Weir is stopped. This class changes the table through
 * commands to a BPF program, because packets change the same table concurrently.
 *
 * <p>Any thread may read the counts. The other methods are not thread-safe.
 */
public final class KernelReplicaTable implements Replicas {

    private final BpfMaps maps;
    private final FlowCommands commands;
    private final FlowCommandCodec codec;
    private final SourceTable sources;
    private final ReplicaOwners owners;

    private final Runnable createPortIndex;
    private boolean isPortIndexRequested;
    private Consumer<List<FlowRecord>> onUnknownFlows = _ -> {};

    /**
     * Opens the table, and removes leftover replicated flows whose peer is unknown.
     *
     * @param createPortIndex called before the first source NAT flow is stored
     */
    public KernelReplicaTable(
            BpfMaps maps,
            FlowCommands commands,
            FlowCommandCodec codec,
            SourceTable sources,
            Runnable createPortIndex) {
        this.createPortIndex = createPortIndex;
        this.sources = sources;
        this.maps = maps;
        this.commands = commands;

        this.codec = codec;
        this.owners = new ReplicaOwners(maps);
        owners.idsWithoutName().forEach(id -> applyTo(FlowCommandAbi.ORDER_REMOVE, id, _ -> true));
    }

    /** Drops all flows replicated from peers. A node that has left its cluster would otherwise keep them forever. */
    public static void removeAllReplicas(BpfMaps maps, FlowCommands commands, Jiffies jiffies) {
        FlowCommandCodec codec = new FlowCommandCodec(jiffies, Map::of);
        KernelReplicaTable table = new KernelReplicaTable(maps, commands, codec, new SourceTable(maps), () -> {});
        table.owners().forEach(table::removeAll);
    }

    /** Sets the callback for replicas that have an unknown target or proxy. Call this before replication starts. */
    public void onUnknownFlows(Consumer<List<FlowRecord>> receiver) {
        onUnknownFlows = receiver;
    }

    /** Returns the subset of {@code targets} that replicated flows use. Scans the flow table. Thread-safe. */
    public Set<Endpoint> usedTargets(Set<Endpoint> targets) {
        Set<Endpoint> unused = new HashSet<>(targets);
        if (!targets.isEmpty() && size() > 0) {
            ReplicaTargetScan.removeUsed(maps.map(MapShape.FLOWS), unused, Thread.currentThread()::isInterrupted);
        }
        return targets.stream().filter(target -> !unused.contains(target)).collect(Collectors.toSet());
    }

    @Override
    public Result put(NodeId owner, List<FlowRecord> flows) {
        Optional<Integer> id = owners.assignId(owner);
        if (id.isEmpty()) {
            return new Result(0, List.of(), flows, List.of());
        }
        if (!isPortIndexRequested && hasSourceNat(flows)) {
            isPortIndexRequested = true;
            createPortIndex.run();
        }
        List<FlowRecord> kept = new ArrayList<>();
        List<FlowRecord> refused = new ArrayList<>();
        List<FlowRecord> unknown = new ArrayList<>();
        int[] stored = {0};
        commands.runAll(flows, writer(FlowCommandAbi.ORDER_PUT, id.get()), (flow, result) -> {
            switch (result) {
                case FlowCommandAbi.ORDER_KEPT -> kept.add(flow);
                case FlowCommandAbi.ORDER_REFUSED -> refused.add(flow);
                // Skip this flow: the table has a newer one for the same client socket, sent by a different peer.
                case FlowCommandAbi.ORDER_OUTDATED -> {}
                default -> {
                    stored[0]++;
                    if (result == FlowCommandAbi.ORDER_UNKNOWN || codec.hasUnknownProxy(flow)) {
                        unknown.add(flow);
                    }
                }
            }
        });
        if (!unknown.isEmpty()) {
            onUnknownFlows.accept(unknown);
        }
        return new Result(stored[0], kept, refused, unknown);
    }

    /** Avoids streams, because this is a hot path and Weir runs without the C2 JIT compiler. */
    private static boolean hasSourceNat(List<FlowRecord> flows) {
        for (FlowRecord flow : flows) {
            if (flow.source().isPresent()) {
                return true;
            }
        }
        return false;
    }

    @Override
    public void remove(NodeId owner, List<FlowRecord> flows) {
        owners.findId(owner).ifPresent(id -> commands.runAll(flows, writer(FlowCommandAbi.ORDER_REMOVE, id)));
    }

    private BiConsumer<FlowRecord, byte[]> writer(int operation, int owner) {
        return (flow, command) -> codec.write(command, operation, owner, flow, sources);
    }

    @Override
    public void handOver(NodeId from, NodeId to, List<FlowRecord> flows) {
        Optional<Integer> owner = owners.findId(from);
        Optional<Integer> newOwner = owners.assignId(to);
        if (owner.isEmpty() || newOwner.isEmpty()) {
            return; // a peer is missing from the owner map; the next full sync will reassign the flows
        }
        commands.runAll(flows, (flow, command) -> {
            codec.write(command, FlowCommandAbi.ORDER_TURN, owner.get(), flow, sources);
            FlowCommandAbi.FlowOrder.HEIR.set(command, newOwner.get());
        });
    }

    @Override
    public long removeIf(NodeId owner, Predicate<FlowRecord> filter) {
        return applyTo(FlowCommandAbi.ORDER_REMOVE, owner, filter);
    }

    @Override
    public long claim(NodeId owner, Predicate<FlowRecord> filter) {
        return applyTo(FlowCommandAbi.ORDER_CLAIM, owner, filter);
    }

    @Override
    public Set<NodeId> owners() {
        return owners.all();
    }

    @Override
    public OptionalLong tableId(NodeId owner) {
        return owners.tableId(owner);
    }

    @Override
    public void setTableId(NodeId owner, long table) {
        owners.setTableId(owner, table);
    }

    @Override
    public long count(NodeId owner) {
        return owners.count(owner);
    }

    @Override
    public long size() {
        return FlowCommandAbi.ShadowState.ALL.get(
                maps.map(MapShape.SHADOW_STATE).get(0));
    }

    @Override
    public long capacity() {
        // Read the map directly: going through SettingsTable would mmap and munmap it, which is fifty times slower.
        return NodeAbi.Settings.MAX_FLOWS.get(maps.map(MapShape.SETTINGS).get(0));
    }

    private long applyTo(int operation, NodeId owner, Predicate<FlowRecord> filter) {
        return owners.findId(owner).map(id -> applyTo(operation, id, filter)).orElse(0L);
    }

    /** Runs a data path command on the replicas of the peer with this id, and returns how many it changed. */
    private long applyTo(int operation, int owner, Predicate<FlowRecord> filter) {
        long now = commands.now();
        IntFunction<IpAddress> addresses = SourceTable.reader(maps);
        long[] changed = {0};
        FlowCommands.Batch<FlowRecord> batch = commands.batch(
                writer(operation, owner), (_, result) -> changed[0] += result == FlowCommandAbi.ORDER_DONE ? 1 : 0);
        FlowTable.walkRecords(maps.map(MapShape.FLOWS), stored -> {
            if (stored.state() == FlowState.SHADOWED && stored.owner() == owner) {

                FlowRecord flow = codec.decode(stored, now, addresses);
                if (filter.test(flow)) {
                    batch.add(flow);
                }
            }
            return true;
        });
        batch.run();
        return changed[0];
    }
}
