package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Btf;
import io.weir.model.Plural;
import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Copies the contents of earlier maps, which have another size or belong to another version, to new maps while packets
 * pass. The new data path itself puts the flows into its table, and counts them.
 *
 * <p>Everything is copied before the programs are switched. After the switch, the flows that were confirmed in between
 * follow; they are recognised by their age, so that no ended flow returns. Expiry is paused on the new maps during all of
 * this; on earlier maps of another version it may continue. Until the switch, packets update the earlier maps: an idle flow
 * is copied exactly, and a busy one may lose the updates of its last second.
 */
final class Migration {

    /**
     * The maps that are not copied. Flows are put one by one, with their totals and source ports. The kernel or the node fills some maps again,
     * or they have no entries. Limits of new connections start with full buckets. The numbers of verdicts may mean other
     * reasons in another version. Peers send their flows again.
     */
    private static final Set<String> LEFT = Set.of(
            MapShape.FLOWS,
            MapShape.TOTALS,
            MapShape.PORT_INDEX,
            MapShape.SCRATCH,
            MapShape.ZERO_COUNTS,
            MapShape.CLIENT_HOPS,
            MapShape.ANSWERS,
            MapShape.SAVED_SYNS,
            MapShape.HELLO_PROGRAM,
            MapShape.WAITING_LINES,
            MapShape.FRAGMENTS,
            MapShape.CHECKS,
            MapShape.SOURCE_LIMITS,
            MapShape.TARGET_LIMITS,
            MapShape.EVENTS,
            MapShape.EXPIRY,
            MapShape.LINKS,
            MapShape.LOCAL_MACS,
            MapShape.OWN_ADDRESSES,
            MapShape.VERDICTS,
            MapShape.SHADOW_STATE,
            MapShape.SHADOW_OWNERS,
            MapShape.FLOW_ORDERS,
            MapShape.ORDER_SCRATCH,
            MapShape.FAILURE_MARKS,
            MapShape.BUDGETS,
            MapShape.FAILURES,
            MapShape.TRACES,
            MapShape.TRACINGS,
            MapShape.TRACE_FILTERS,
            MapShape.QUESTIONS,
            MapShape.EXPLAIN_SCRATCH,
            MapShape.EXPIRY_SCRATCH);

    /** Counters. They are copied last, so that few counts are lost. */
    private static final Set<String> COUNTS = Set.of(
            MapShape.TARGET_COUNTERS,
            MapShape.LOADS,
            MapShape.CONNECTIONS,
            MapShape.HELLO_COUNTS,
            MapShape.EVENTS_LOST,
            MapShape.FAILURE_COUNTS,
            MapShape.OMITTED);

    /** Fields of counters that are not copied: the new data path counts the flows, and looks up the next hops again. */
    private static final Set<String> FIELDS_NOT_COPIED =
            Set.of("active", "open", "ports", "half_open", "hop", "hop_checked", "hop_arrival");

    private static final int FINS = FlowAbi.FLOW_FIN_CLIENT | FlowAbi.FLOW_FIN_TARGET;

    private final Map<String, MapCopy> copies = new LinkedHashMap<>();
    private final List<String> left = new ArrayList<>();
    private final FlowCommands orders;
    private final EarlierFlows flows;
    private final BpfMap table;
    private final boolean rests;
    private boolean isWhole;
    private int lost;
    private int moved;

    /**
     * @param source the earlier maps; those that the new programs also use are not copied
     * @param objects the new programs
     * @param orders to them
     */
    Migration(MapSets.Opened source, BpfObjects objects, FlowCommands orders) {
        Map<String, BpfMap> before = source.maps();
        this.orders = orders;
        this.table = objects.map(MapShape.FLOWS);
        BpfMap earlier = before.get(MapShape.FLOWS);
        this.flows = earlier != null && isShared(earlier, table) ? EarlierFlows.NONE : EarlierFlows.in(source);
        this.rests = source.isOwnAbi();
        for (Btf.MapDeclaration shape : MapShape.ALL) {
            BpfMap from = before.get(shape.name());
            if (from == null || LEFT.contains(shape.name()) || isShared(from, objects.map(shape.name()))) {
                continue;
            }
            MapCopy.between(shape, from, objects.map(shape.name()), source.isOwnAbi(), FIELDS_NOT_COPIED)
                    .ifPresentOrElse(copy -> copies.put(shape.name(), copy), () -> left.add(shape.name()));
        }
    }

    private static boolean isShared(BpfMap from, BpfMap to) {
        return from.info().id() == to.info().id();
    }

    /**
     * The number of flows in a set of maps, by the counter of its expiry.
     *
     * @return 0 also if that version counts them elsewhere
     */
    static long flows(MapSets.Opened source) {
        Optional<BpfMap> state = Optional.ofNullable(source.maps().get(MapShape.EXPIRY));
        try (Arena arena = Arena.ofConfined()) {
            return state.flatMap(map -> (source.isOwnAbi() ? NodeAbi.Expiry.LAYOUT : EarlierTypes.value(map))
                            .find(NodeAbi.Expiry.FLOWS.name())
                            .map(flows -> flows.get(map.element(arena))))
                    .orElse(0L);
        }
    }

    /** Copies everything but flows and counters, to maps that no program uses yet. */
    void copyMaps() {
        isWhole = true;
        copies.forEach((name, copy) -> lost += COUNTS.contains(name) ? 0 : copy.copyAll());
    }

    /** Puts all flows into the new table that it lacks, or has in an earlier state. */
    void copyFlows() {
        adopt(flow -> !isForgotten(flow));
    }

    /** Copies the counters to maps that no program uses yet. */
    void copyCounts() {
        copies.forEach((name, copy) -> {
            if (COUNTS.contains(name)) {
                copy.copyCounts();
            }
        });
    }

    /** Whether a flow had ended before, and nobody needs to know of it. */
    private static boolean isForgotten(EarlierFlow flow) {
        return flow.state() == FlowState.REPLACED && (flow.flags() & FlowAbi.FLOW_DELETED) == 0;
    }

    /**
     * Copies the last changes after the programs were switched. From then on, flows in the earlier maps can only end. Besides
     * new flows, some may have been closed there, closed by one side, or replaced after a SYN.
     *
     * @param since a time just before the first copy began, in jiffies
     */
    void complete(long since) {
        adopt(flow -> isYounger(flow.created(), since)
                || (flow.state() != FlowState.ESTABLISHED && !flow.state().isHalfOpen())
                || (flow.flags() & FINS) != 0);
    }

    private static boolean isYounger(long created, long since) {
        return (int) (created - since) >= 0;
    }

    private void adopt(Predicate<EarlierFlow> wanted) {
        LongSupplier clock = clock();
        FlowCommands.Batch<EarlierFlow> batch =
                orders.batch((flow, order) -> flow.write(order, flow.state(), clock.getAsLong()), (flow, result) -> {
                    moved += result == FlowCommandAbi.ORDER_DONE ? 1 : 0;
                    lost += result == FlowCommandAbi.ORDER_REFUSED
                                    && !flow.state().isHalfOpen()
                            ? 1
                            : 0;
                });
        flows.each(flow -> {
            if (wanted.test(flow)) {
                batch.add(flow);
            }
        });
        batch.run();
    }

    /** The programs' clock. A walk takes seconds, and flows are recognised by their age at the moment of the order. */
    private LongSupplier clock() {
        long began = orders.now();
        long read = System.nanoTime();
        Jiffies jiffies = Jiffies.at(began, read);
        return () -> jiffies.later(began, System.nanoTime() - read);
    }

    /**
     * Closes the flows that have ended in the earlier maps, where expiry continued. Call it after {@link #complete} of all
     * migrations. Works only for a table that was empty before the copy: all flows from before the switch came from there.
     *
     * @param earlier the migrations from all earlier maps; after an interrupted one, a flow may be in any of these maps
     * @param switched when the first program was switched, in jiffies
     */
    void closeEnded(List<Migration> earlier, long switched) {
        if (!isWhole || rests) {
            return;
        }
        LongSupplier clock = clock();
        FlowCommands.Batch<EarlierFlow> batch =
                orders.batch((flow, order) -> flow.write(order, FlowState.CLOSING, clock.getAsLong()), (_, _) -> {});
        FlowTable.walkRecords(table, stored -> {
            long seen = stored.get(FlowAbi.Flow.SEEN);
            long created = stored.get(FlowAbi.Flow.CREATED);
            if (stored.state() == FlowState.ESTABLISHED
                    && !isYounger(created, switched)
                    && !isYounger(seen, switched)
                    && earlier.stream()
                            .noneMatch(other -> other.flows.has(stored.client(), stored.vip(), stored.protocol()))) {
                batch.add(RecordedFlows.flow(stored, EarlierFlow.UNCOUNTED, EarlierFlow.Translation.of(stored)));
            }
            return true;
        });
        batch.run();
    }

    /** One line about what was done. */
    String summary() {
        return Plural.of(moved, "flow was", "flows were") + " copied"
                + (lost == 0 ? "" : ", " + lost + " found no room: raise :max-connections")
                + (left.isEmpty() ? "" : "; not copied: " + String.join(", ", left));
    }
}
