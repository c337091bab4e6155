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
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Stores copies of the peers' flows in the kernel, where they survive a restart.
 *
 * <p>Not thread-safe, except for reading the counts.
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

    /** Scans the peers' flows to find which of these targets are still in use. Thread-safe. */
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
                // The table already has a newer flow with this key.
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

    /** Whether any flow uses source NAT. Avoids streams and iterators, which are slow without the C2 JIT. */
    private static boolean hasSourceNat(List<FlowRecord> flows) {
        for (FlowRecord flow : flows.toArray(new FlowRecord[0])) {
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
        codec.refreshProxyNumbers();
        return (flow, command) -> codec.write(command, operation, owner, flow, sources);
    }

    @Override
    public void handOver(NodeId from, NodeId to, List<FlowRecord> flows) {
        Optional<Integer> owner = owners.findId(from);
        Optional<Integer> newOwner = owners.assignId(to);
        if (owner.isEmpty() || newOwner.isEmpty()) {
            return; // the flows cannot be reassigned without both owner IDs; the next full sync will repair this
        }
        BiConsumer<FlowRecord, byte[]> writer = writer(FlowCommandAbi.ORDER_TURN, owner.get());
        commands.runAll(flows, (flow, command) -> {
            writer.accept(flow, command);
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

    /** Applies an operation to the flows replicated from one peer. Returns the number changed. */
    private long applyTo(int operation, int owner, Predicate<FlowRecord> filter) {
        FlowDecoder decoder = codec.decoder(commands.now(), maps);
        long[] changed = {0};
        FlowCommands.Batch<FlowRecord> batch = commands.batch(
                writer(operation, owner), (_, result) -> changed[0] += result == FlowCommandAbi.ORDER_DONE ? 1 : 0);
        FlowTable.walkRecords(maps.map(MapShape.FLOWS), stored -> {
            if (stored.state() == FlowState.SHADOWED && stored.owner() == owner) {

                FlowRecord flow = decoder.decode(stored);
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
