package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.abi.Tunnel;
import io.weir.dataplane.abi.VipFilter;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.dataplane.maps.SourceTable;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MapSlices;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.Cursor;
import io.weir.stats.TrackedFlows.TrackedFlow;
import java.lang.foreign.Arena;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;

public final class FlowTable {

    /** Keeps each read at 270 KB, which fits in a CPU core's cache. */
    private static final int BUCKETS_PER_READ = 128;

    private final BpfMaps maps;
    private final Jiffies jiffies;
    private final boolean countsTraffic;
    private final Optional<BpfMap> routeMarks;

    /**
     * @param settings says whether per-flow counters are enabled. Reading the counters costs one more lookup per flow
     * @param routeMarks the map {@code route_marks}; empty until the first SNI route is added
     */
    public FlowTable(BpfMaps maps, SettingsTable settings, Optional<BpfMap> routeMarks) {
        this.maps = maps;
        this.jiffies = settings.jiffies();
        this.countsTraffic = settings.parameters().totals();
        this.routeMarks = routeMarks;
    }

    /** @param visitor returns false to stop */
    public void walk(Predicate<TrackedFlow> visitor) {
        try (Reader reader = new Reader()) {
            walkRecords(
                    maps.map(MapShape.FLOWS),
                    stored -> !stored.state().isConfirmed() || visitor.test(reader.read(stored)));
        }
    }

    public void walk(Predicate<Cursor> filter, Consumer<TrackedFlow> visitor) {
        try (Reader reader = new Reader()) {
            walkRecords(maps.map(MapShape.FLOWS), stored -> {
                if (stored.state().isConfirmed()
                        && filter.test(
                                new Cursor(stored.client(), stored.vip(), Protocol.ofNumber(stored.protocol())))) {
                    visitor.accept(reader.read(stored));
                }
                return true;
            });
        }
    }

    /** Visits all records, including half-open flows and peers' replicas, until the visitor returns false. */
    public static void walkRecords(BpfMap table, Predicate<StoredFlow> visitor) {
        StoredFlow record = new StoredFlow();
        try (MapSlices slices = slices(table)) {
            slices.walk((key, bucket) -> record.forEach(key, bucket, visitor));
        }
    }

    /** Returns the age of each proxy's oldest flow. Includes flows that are closing, as they still need NAT. */
    public Map<Integer, Duration> oldestFlows() {
        long now = new Counters(maps).jiffies();
        Map<Integer, Duration> oldest = new HashMap<>();
        walkRecords(maps.map(MapShape.FLOWS), stored -> {
            if (needsTranslation(stored)) {
                Duration age = jiffies.since(stored.get(FlowAbi.Flow.CREATED), now);
                oldest.merge(stored.proxy(), age, (a, b) -> a.compareTo(b) > 0 ? a : b);
            }
            return true;
        });
        return oldest;
    }

    /** Returns the NAT source addresses of open flows and replicas. Skips the flows to {@code ignoredVips}. */
    public Set<IpAddress> sourcesInUse(Set<IpAddress> ignoredVips) {
        IntFunction<IpAddress> addresses = SourceTable.reader(maps);
        Set<IpAddress> used = new HashSet<>();
        walkRecords(maps.map(MapShape.FLOWS), stored -> {
            if (!stored.isClosed() && needsTranslation(stored)) {
                stored.source(addresses)
                        .filter(_ -> !ignoredVips.contains(stored.vip().address()))
                        .ifPresent(source -> used.add(source.peer().address()));
            }
            return true;
        });
        return used;
    }

    private static boolean needsTranslation(StoredFlow stored) {
        FlowState state = stored.state();
        return stored.isOpen() || (state != FlowState.SILENT && state != FlowState.REPLACED);
    }

    public static void addVips(BpfMap table, VipFilter filter) {
        walkRecords(table, stored -> {
            filter.add(Optional.of(stored.vip().address()));
            return true;
        });
    }

    /**
     * Returns the ids of the NAT and tunnel source addresses that are in use. The ids are keys of the BPF map {@code
     * sources}.
     */
    public static Set<Integer> sourceNumbers(BpfMap table) {
        Set<Integer> numbers = new HashSet<>();
        walkRecords(table, stored -> {
            numbers.add(stored.getInt(FlowAbi.Flow.SOURCE));
            numbers.add(Tunnel.source(stored.tunnel()));
            return true;
        });
        return numbers;
    }

    static MapSlices slices(BpfMap table) {
        return table.slices(BUCKETS_PER_READ);
    }

    /** Returns the flows in the order of {@code cursors}. */
    public List<TrackedFlow> find(List<Cursor> cursors, FlowCommands commands) {
        List<TrackedFlow> found = new ArrayList<>();
        try (Reader reader = new Reader()) {
            commands.read(cursors, stored -> found.add(reader.read(stored)));
        }
        return found;
    }

    /** Decodes the records of confirmed flows. All ages are relative to the time at which this reader was created. */
    private final class Reader implements AutoCloseable {
        private final Arena arena = Arena.ofConfined();
        private final Optional<FlowTotals> totals =
                countsTraffic ? Optional.of(new FlowTotals(maps.map(MapShape.TOTALS), arena)) : Optional.empty();
        private final Optional<RouteMarks> routes =
                routeMarks.map(map -> new RouteMarks(map, maps.map(MapShape.SNI_ROUTES), arena));
        private final long now = new Counters(maps).jiffies();
        private final IntFunction<IpAddress> sources = SourceTable.reader(maps);

        TrackedFlow read(StoredFlow stored) {
            boolean isOpen = stored.isOpen();
            // No lambdas here: they are slow to create, because Weir runs without the C2 compiler.
            Flow flow = new Flow(
                    stored.client(),
                    stored.vip(),
                    stored.target(),
                    Protocol.ofNumber(stored.protocol()),
                    isOpen ? Flow.State.ESTABLISHED : Flow.State.CLOSING,
                    jiffies.since(stored.get(FlowAbi.Flow.SEEN), now),
                    jiffies.since(stored.get(FlowAbi.Flow.CREATED), now),
                    totals.isPresent() ? totals.get().of(stored) : Optional.empty(),
                    stored.splice(),
                    routes.isPresent() ? routes.get().of(stored) : Optional.empty());
            int target = stored.getInt(FlowAbi.Flow.TARGET);
            boolean isSilent = stored.state() == FlowState.SILENT && !isOpen;
            return new TrackedFlow(flow, stored.proxy(), target, isSilent, stored.source(sources));
        }

        @Override
        public void close() {
            arena.close();
        }
    }
}
