package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowCommandAbi.FlowOrder;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Btf;
import io.weir.model.Plural;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Copies the old BPF maps to new maps after a resize or an upgrade, while traffic continues:
 *
 * <ol>
 *   <li>A first pass copies everything except TCP handshakes. It inserts each flow by calling a new BPF program
 *       directly, while the old programs still handle the traffic.
 *   <li>The new programs replace the old ones (the "switch").
 *   <li>A second pass copies the handshakes, and the flows that began or closed since the first pass.
 * </ol>
 *
 * <p>Other changes to a flow between steps 1 and 2 may be lost. This is safer than copying all flows again,
 * which would revive any flow that has ended since the switch.
 *
 * <p>Flow expiry is paused during the migration. That is impossible if the old maps have another ABI. In that case,
 * {@link #closeEnded} closes the copies of flows that expired in the meantime.
 */
final class Migration {

    /** The maps that an upgrade rebuilds or leaves empty, instead of copying them. */
    private static final Set<String> NOT_COPIED = Set.of(
            MapShape.FLOWS,
            MapShape.TOTALS,
            MapShape.PORT_INDEX,
            MapShape.REPLY_CACHE,
            MapShape.SCRATCH,
            MapShape.ZERO_COUNTS,
            MapShape.CLIENT_HOPS,
            MapShape.ANSWERS,
            MapShape.ID_GENERATOR,
            MapShape.SAVED_SYNS,
            MapShape.TC_PROGRAM,
            MapShape.EGRESS_FLAG,
            MapShape.HELLO_PROGRAM,
            MapShape.WAITING_LINES,
            MapShape.FRAGMENTS,
            MapShape.CHECKS,
            MapShape.SOURCE_LIMITS,
            MapShape.TARGET_LIMITS,
            MapShape.EVENTS,
            MapShape.EXPIRY_STATE,
            MapShape.LINKS,
            MapShape.LOCAL_MACS,
            MapShape.OWN_ADDRESSES,
            MapShape.ANNOUNCEMENTS,
            // Not copied: this map counts packets by reason code, and the codes may differ between versions.
            MapShape.VERDICTS,
            MapShape.SHADOW_STATE,
            MapShape.FLOW_ORDERS,
            MapShape.ORDER_SCRATCH,
            MapShape.FAILURE_MARKS,
            MapShape.UNKNOWN_REPLIES,
            MapShape.BUDGETS,
            MapShape.FAILURES,
            MapShape.TRACES,
            MapShape.TRACINGS,
            MapShape.TRACE_FILTERS,
            MapShape.QUESTIONS,
            MapShape.EXPLAIN_SCRATCH,
            MapShape.EXPIRY_SCRATCH);

    /** The maps of counters. They are copied last, so that few increments are lost. */
    private static final Set<String> COUNTER_MAPS = Set.of(
            MapShape.TARGET_COUNTERS,
            MapShape.LOADS,
            MapShape.CONNECTIONS,
            MapShape.HELLO_COUNTS,
            MapShape.EVENTS_LOST,
            MapShape.FAILURE_COUNTS,
            MapShape.OMITTED);

    /** The fields that are not copied, because the new data path recounts its flows and looks up next hops again. */
    private static final Set<String> FIELDS_NOT_COPIED =
            Set.of("active", "open", "ports", "half_open", "hop", "hop_checked", "hop_arrival");

    private final List<MapCopy> mapCopies = new ArrayList<>();
    private final List<MapCopy> counterCopies = new ArrayList<>();
    private final List<String> incompatible = new ArrayList<>();
    private final FlowCommands commands;
    private final OldFlowReader flows;
    private final BpfMap table;
    private final boolean isExpiryPaused;
    private boolean hasCopiedMaps;
    private int lost;
    private int copiedFlows;
    private int replicas;
    private int lostReplicas;

    Migration(MapSets.Opened source, BpfObjects objects, FlowCommands commands) {
        Map<String, BpfMap> oldMaps = source.maps();
        this.commands = commands;
        this.table = objects.map(MapShape.FLOWS);
        BpfMap oldTable = oldMaps.get(MapShape.FLOWS);
        this.flows = oldTable != null && isShared(oldTable, table) ? OldFlowReader.none() : OldFlowReader.of(source);
        this.isExpiryPaused = source.isCurrentAbi();
        for (Btf.MapDeclaration declared : Abi.maps()) {
            BpfMap from = oldMaps.get(declared.name());
            if (from == null || NOT_COPIED.contains(declared.name()) || isShared(from, objects.map(declared.name()))) {
                continue;
            }
            List<MapCopy> copies = COUNTER_MAPS.contains(declared.name()) ? counterCopies : mapCopies;
            MapCopy.between(declared, from, objects.map(declared.name()), source.isCurrentAbi(), FIELDS_NOT_COPIED)
                    .ifPresentOrElse(copies::add, () -> incompatible.add(declared.name()));
        }
    }

    private static boolean isShared(BpfMap from, BpfMap to) {
        return from.info().id() == to.info().id();
    }

    /** Returns the number of flows in these BPF maps. Returns 0 for old maps that have no flow counter. */
    static long flowCount(MapSets.Opened source) {
        Optional<BpfMap> state = Optional.ofNullable(source.maps().get(MapShape.EXPIRY_STATE));
        return state.flatMap(map -> (source.isCurrentAbi() ? NodeAbi.Expiry.LAYOUT : OldLayouts.value(map))
                        .find(NodeAbi.Expiry.FLOWS.name())
                        .map(flows -> flows.get(map.get(0))))
                .orElse(0L);
    }

    /** Copies the maps other than flows and counters. Must run before any BPF program uses the new maps. */
    void copyMaps() {
        hasCopiedMaps = true;
        mapCopies.forEach(copy -> lost += copy.copyAll());
    }

    /** Copies the flows from the old table to the new one. Skips flows that already have an up-to-date copy. */
    void copyFlows() {
        adopt(flow -> !isInHandshake(flow)
                // Skip flows that have ended (REPLACED). Keep those that Weir itself aborted (FLOW_DELETED), because
                // their packets must still be rejected after the upgrade.
                && (flow.state() != FlowState.REPLACED || (flow.flags() & FlowAbi.FLOW_DELETED) != 0));
    }

    /**
     * Whether the flow is in its TCP handshake. The old BPF programs can still advance a handshake, so such flows are
     * copied only after those programs stop. A stale copy would make the new programs mistranslate packets.
     */
    private static boolean isInHandshake(OldFlow flow) {
        return flow.state() == FlowState.SYN_SENT || flow.state() == FlowState.SYN_RECEIVED;
    }

    /** Copies the flows replicated from peers. Call {@link #copyFlows} first, so that local flows get space first. */
    void copyReplicas() {
        LongSupplier clock = clock();
        FlowCommands.Batch<Map.Entry<OldFlow, Integer>> batch = commands.batch(
                (replica, command) -> {
                    replica.getKey().write(command, FlowState.SHADOWED, clock.getAsLong());
                    FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_PUT);
                    FlowOrder.OWNER.set(command, replica.getValue());
                },
                (_, result) -> {
                    if (result == FlowCommandAbi.ORDER_REFUSED) {
                        lostReplicas++;
                    } else {
                        replicas++;
                    }
                });
        // Do not rely on the peers to resend their flows, because a peer may die during the upgrade.
        flows.forEachReplica((flow, owner) -> batch.add(Map.entry(flow, owner)));
        batch.run();
        // Pick up any flows that this node took over from a peer during the copy.
        copyFlows();
    }

    /**
     * Handles a failover that happens during the upgrade. The old BPF programs may have taken over a peer's flows after
     * those flows were copied. This method takes them over in the new table too.
     *
     * @param since the start of the upgrade, in jiffies
     */
    void claimMovedFlows(long since) {
        FlowCommands.Batch<OldFlow> batch = commands.batch(
                (flow, command) -> {
                    flow.write(command, flow.state(), since);
                    FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_CLAIM);
                },
                (_, _) -> {});
        // This node has forwarded these flows during the upgrade, so record it as their owner in the new table.
        flows.forEach(flow -> {
            if (flow.state() == FlowState.ESTABLISHED && isAtOrAfter(flow.lastSeen(), since)) {
                batch.add(flow);
            }
        });
        batch.run();
    }

    /** Copies the counters. Call this before the new maps see traffic. */
    void copyCounts() {
        counterCopies.forEach(MapCopy::copyCounts);
    }

    /**
     * Catches up on connections that opened or closed during the upgrade. The old programs must have stopped running.
     *
     * @param since the start of the upgrade, in jiffies
     */
    void copyChangedFlows(long since) {
        adopt(flow -> isAtOrAfter(flow.created(), since)
                || isInHandshake(flow)
                || (flow.state() != FlowState.ESTABLISHED && !flow.state().isHalfOpen())
                || (flow.flags() & StoredFlow.BOTH_FINS) != 0);
    }

    private static boolean isAtOrAfter(long time, long since) {
        return (int) (time - since) >= 0;
    }

    private void adopt(Predicate<OldFlow> filter) {
        LongSupplier clock = clock();
        FlowCommands.Batch<OldFlow> batch = commands.batch(
                (flow, command) -> flow.write(command, flow.state(), clock.getAsLong()), (flow, result) -> {
                    if (result == FlowCommandAbi.ORDER_DONE) {
                        copiedFlows++;
                    } else if (result == FlowCommandAbi.ORDER_REFUSED
                            && !flow.state().isHalfOpen()) {
                        lost++;
                    }
                });
        flows.forEach(flow -> {
            if (filter.test(flow)) {
                batch.add(flow);
            }
        });
        batch.run();
    }

    /** Returns a clock that counts jiffies. A migration takes seconds, so a single timestamp would become stale. */
    private LongSupplier clock() {
        long startJiffies = commands.now();
        long startNanos = System.nanoTime();
        Jiffies jiffies = Jiffies.calibrate(startJiffies, startNanos);
        return () -> jiffies.plusNanos(startJiffies, System.nanoTime() - startNanos);
    }

    /**
     * Closes the flows that expired in the old table after they were copied.
     *
     * @param migrations one migration for each old set of maps. Call {@link #copyChangedFlows} on all of them first
     * @param switchTime when the switch to the new programs began, in jiffies
     */
    void closeEnded(List<Migration> migrations, long switchTime) {
        // Do nothing if the new table was in use before this migration. It may then hold live flows that the old table
        // never had.
        if (!hasCopiedMaps || isExpiryPaused) {
            return;
        }
        LongSupplier clock = clock();
        FlowCommands.Batch<OldFlow> batch = commands.batch(
                (flow, command) -> flow.write(command, FlowState.CLOSING, clock.getAsLong()), (_, _) -> {});
        FlowTable.walkRecords(table, stored -> {
            long seen = stored.get(FlowAbi.Flow.SEEN);
            long created = stored.get(FlowAbi.Flow.CREATED);
            if (stored.state() == FlowState.ESTABLISHED
                    && !isAtOrAfter(created, switchTime)
                    && !isAtOrAfter(seen, switchTime)
                    && migrations.stream()
                            .noneMatch(
                                    other -> other.flows.contains(stored.client(), stored.vip(), stored.protocol()))) {
                batch.add(FlowRecordReader.flow(stored, OldFlow.NO_TOTALS, OldFlow.Translation.of(stored), 0));
            }
            return true;
        });
        batch.run();
    }

    String summary() {
        return Plural.of(copiedFlows, "flow was", "flows were") + " copied"
                + (lost == 0 ? "" : ", " + lost + " did not fit: raise :max-connections")
                + (replicas == 0 ? "" : "; " + Plural.of(replicas, "replica was", "replicas were") + " copied")
                + (lostReplicas == 0
                        ? ""
                        : "; " + Plural.of(lostReplicas, "replica") + " did not fit: raise :max-connections")
                + (incompatible.isEmpty() ? "" : "; not copied: " + String.join(", ", incompatible));
    }
}
