package io.weir.dataplane.maps;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.dataplane.abi.Reason;
import io.weir.dataplane.abi.ServiceAbi;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.engine.Tally;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Cpus;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Connections;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.DataPathCounts.Table;
import io.weir.stats.DataPathCounts.Traffic;
import io.weir.stats.DataPathCounts.Volume;
import io.weir.stats.Failure;
import io.weir.stats.HelloOutcome;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;

/** The data path's counters, summed over all CPUs. */
public final class Counters {

    private final Function<String, BpfMap> maps;

    /** @param maps the maps by name; the caller closes them */
    public Counters(Function<String, BpfMap> maps) {
        this.maps = maps;
    }

    /**
     * Traffic of a target since it got its index.
     *
     * @param open the target's open connections
     */
    public record TargetCounts(
            long packetsToTarget,
            long packetsToClient,
            long bytesToTarget,
            long bytesToClient,
            long connections,
            long open,
            long syns,
            long handshakes,
            long handshakeResets,
            long handshakeTimeouts,
            long earlyResets) {

        public Tally tally() {
            return new Tally(open, syns, handshakes, handshakeResets, handshakeTimeouts, earlyResets);
        }
    }

    /** The work of expiry since its map was created. */
    public record Expiry(long flows, long expired, long slices, long rounds, long halfOpen) {}

    /** Packets that were not plainly forwarded, by reason, without zeros. */
    public Map<Reason, Long> verdicts() {
        Map<Reason, Long> counts = new EnumMap<>(Reason.class);
        BpfMap map = maps.apply(MapShape.VERDICTS);
        map.forEach((key, value) -> {
            int reason = key.get(JAVA_INT, 0);
            long sum = sum(map, value);
            if (sum > 0 && reason < Reason.values().length) {
                counts.put(Reason.values()[reason], sum);
            }
        });
        return counts;
    }

    /** The counters of the target with this index. */
    public TargetCounts target(int index) {
        return targets(Set.of(index)).values().iterator().next();
    }

    /** The counters of these targets, by index. */
    public Map<Integer, TargetCounts> targets(Set<Integer> indices) {
        BpfMap map = maps.apply(MapShape.TARGET_COUNTERS);
        BpfMap loads = maps.apply(MapShape.LOADS);
        Map<Integer, TargetCounts> targets = new HashMap<>();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = arena.allocate(JAVA_INT);
            MemorySegment value = arena.allocate(map.valueSize(), 8);
            MemorySegment load = PoolAbi.Load.LAYOUT.allocate(arena);
            for (int index : indices) {
                key.set(JAVA_INT, 0, index);
                map.lookup(key, value);
                loads.lookup(key, load);
                targets.put(index, counts(map, value, Math.max(0, PoolAbi.Load.ACTIVE.getInt(load))));
            }
        }
        return targets;
    }

    private static TargetCounts counts(BpfMap map, MemorySegment value, int open) {
        return new TargetCounts(
                sum(map, value, TargetAbi.TargetCounters.PACKETS, FlowAbi.DIRECTION_FORWARD),
                sum(map, value, TargetAbi.TargetCounters.PACKETS, FlowAbi.DIRECTION_REPLY),
                sum(map, value, TargetAbi.TargetCounters.BYTES, FlowAbi.DIRECTION_FORWARD),
                sum(map, value, TargetAbi.TargetCounters.BYTES, FlowAbi.DIRECTION_REPLY),
                sum(map, value, TargetAbi.TargetCounters.CONNECTIONS, 0),
                open,
                sum(map, value, TargetAbi.TargetCounters.SYNS, 0),
                sum(map, value, TargetAbi.TargetCounters.HANDSHAKES, 0),
                sum(map, value, TargetAbi.TargetCounters.HANDSHAKE_RESETS, 0),
                sum(map, value, TargetAbi.TargetCounters.HANDSHAKE_TIMEOUTS, 0),
                sum(map, value, TargetAbi.TargetCounters.EARLY_RESETS, 0));
    }

    /** The number of a target's established and closing flows. */
    public long active(int index) {
        return sumOfTarget(index, TargetAbi.TargetCounters.ACTIVE);
    }

    /** The number of a target's flows that are not confirmed. */
    public long halfOpen(int index) {
        return sumOfTarget(index, TargetAbi.TargetCounters.HALF_OPEN);
    }

    private long sumOfTarget(int index, Field field) {
        BpfMap map = maps.apply(MapShape.TARGET_COUNTERS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(map.valueSize(), 8);
            map.lookup(arena.allocateFrom(JAVA_INT, index), value);
            return sum(map, value, field, 0);
        }
    }

    /** The open connections of one proxy to a target. */
    public long open(int proxy, int target) {
        BpfMap map = maps.apply(MapShape.CONNECTIONS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = TargetAbi.ConnectionKey.LAYOUT.allocate(arena);
            TargetAbi.ConnectionKey.PROXY.set(key, proxy);
            TargetAbi.ConnectionKey.TARGET.set(key, target);
            MemorySegment value = arena.allocate(map.valueSize(), 8);
            return map.lookup(key, value) ? sum(map, value, TargetAbi.ConnectionCounts.OPEN, 0) : 0;
        }
    }

    /** The open connections whose proxy has none of these numbers, by the index of their target. */
    public Map<Integer, Long> openOfOtherProxies(Set<Integer> proxies) {
        Map<Integer, Long> open = new HashMap<>();
        connections().forEach((place, counts) -> {
            if (!proxies.contains(place.proxy())) {
                open.merge(place.target(), counts.active(), Long::sum);
            }
        });
        return open;
    }

    /** Connections by proxy and target. Pairs without connections are absent. */
    public Map<Place, Connections> connections() {
        Map<Place, Connections> counts = new HashMap<>();
        BpfMap map = maps.apply(MapShape.CONNECTIONS);
        map.forEach((key, value) -> counts.put(
                new Place(TargetAbi.ConnectionKey.PROXY.getInt(key), TargetAbi.ConnectionKey.TARGET.getInt(key)),
                new Connections(
                        sum(map, value, TargetAbi.ConnectionCounts.OPENED, 0),
                        sum(map, value, TargetAbi.ConnectionCounts.OPEN, 0))));
        return counts;
    }

    /** Open connections and traffic by proxy, of the targets with these indices. See {@code count_traffic()} for where it is counted. */
    public Map<Place, Traffic> trafficByProxy(Set<Integer> indices) {
        Map<Place, Traffic> traffic = new HashMap<>();
        BpfMap pairs = maps.apply(MapShape.CONNECTIONS);
        pairs.forEach((key, value) -> {
            Place place =
                    new Place(TargetAbi.ConnectionKey.PROXY.getInt(key), TargetAbi.ConnectionKey.TARGET.getInt(key));
            if (indices.contains(place.target())) {
                long open = Math.max(0, sum(pairs, value, TargetAbi.ConnectionCounts.OPEN, 0));
                traffic.put(place, new Traffic(open, Traffic.NONE.forward(), Traffic.NONE.reverse()));
                for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
                    add(traffic, place, TargetAbi.ConnectionCounts.TRAFFIC.slice(ofCpu(pairs, value, cpu), 0));
                }
            }
        });
        BpfMap targets = maps.apply(MapShape.TARGET_COUNTERS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = arena.allocate(JAVA_INT);
            MemorySegment value = arena.allocate(targets.valueSize(), 8);
            for (int index : indices) {
                key.set(JAVA_INT, 0, index);
                targets.lookup(key, value);
                for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
                    addSlots(traffic, index, ofCpu(targets, value, cpu));
                }
            }
        }
        return traffic;
    }

    private static void addSlots(Map<Place, Traffic> traffic, int target, MemorySegment counters) {
        for (int slot = 0; slot < TargetAbi.TargetCounters.PROXIES.count(); slot++) {
            int proxy = (int) TargetAbi.TargetCounters.PROXIES.get(counters, slot);
            if (proxy != 0) {
                add(traffic, new Place(proxy, target), TargetAbi.TargetCounters.PROXY_TRAFFIC.slice(counters, slot));
            }
        }
    }

    private static void add(Map<Place, Traffic> traffic, Place place, MemorySegment totals) {
        Traffic more =
                new Traffic(0, volume(totals, FlowAbi.DIRECTION_FORWARD), volume(totals, FlowAbi.DIRECTION_REPLY));
        traffic.put(place, more.plus(traffic.getOrDefault(place, Traffic.NONE)));
    }

    private static Volume volume(MemorySegment totals, int direction) {
        return new Volume(
                FlowAbi.FlowTotals.PACKETS.get(totals, direction), FlowAbi.FlowTotals.BYTES.get(totals, direction));
    }

    /** The source ports that established connections have, by proxy and target. */
    public Map<Place, Long> sourcePorts() {
        Map<Place, Long> counts = new HashMap<>();
        BpfMap map = maps.apply(MapShape.CONNECTIONS);
        map.forEach((key, value) -> counts.put(
                new Place(TargetAbi.ConnectionKey.PROXY.getInt(key), TargetAbi.ConnectionKey.TARGET.getInt(key)),
                Math.max(0, sum(map, value, TargetAbi.ConnectionCounts.PORTS, 0))));
        return counts;
    }

    public int sourcePortsPerAddress() {
        try (SettingsTable settings = new SettingsTable(maps.apply(MapShape.SETTINGS))) {
            return settings.ownSourcePorts();
        }
    }

    /**
     * How full the flow table is, in the numbers of the metric {@code lb_table_entries}: a confirmed flow is two entries there.
     * Half-open flows were counted when expiry last passed the table, some seconds ago.
     */
    public Map<String, Table> tables() {
        Expiry expiry = expiry();
        long places = (long) FlowAbi.FlowBucket.FLOWS.count()
                * maps.apply(MapShape.FLOWS).info().maxEntries();
        try (SettingsTable settings = new SettingsTable(maps.apply(MapShape.SETTINGS))) {
            return Map.of(
                    "flows", new Table(2 * expiry.flows(), 2L * settings.maxFlows()),
                    "half_open_flows", new Table(expiry.halfOpen(), places));
        }
    }

    /** What TLS hellos led to, by the number of the proxy. Proxies that never had one are absent. */
    public Map<Integer, Map<HelloOutcome, Long>> hellos() {
        Map<Integer, Map<HelloOutcome, Long>> counts = new HashMap<>();
        BpfMap map = maps.apply(MapShape.HELLO_COUNTS);
        HelloOutcome[] outcomes = HelloOutcome.values();
        map.forEach((key, value) -> {
            Map<HelloOutcome, Long> ofProxy = new EnumMap<>(HelloOutcome.class);
            for (int i = 0; i < outcomes.length; i++) {
                ofProxy.put(outcomes[i], sum(map, value, ServiceAbi.HelloCounts.OUTCOMES, i));
            }
            counts.put(key.get(JAVA_INT, 0), ofProxy);
        });
        return counts;
    }

    public Expiry expiry() {
        BpfMap map = maps.apply(MapShape.EXPIRY);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = map.element(arena);
            return new Expiry(
                    NodeAbi.Expiry.FLOWS.get(value),
                    NodeAbi.Expiry.EXPIRED.get(value),
                    NodeAbi.Expiry.SLICES.get(value),
                    NodeAbi.Expiry.ROUNDS.get(value),
                    NodeAbi.Expiry.HALF_OPEN.get(value));
        }
    }

    /** The connections that did not come about, without zeros. */
    public List<DataPathCounts.Failures> failures() {
        List<DataPathCounts.Failures> counts = new ArrayList<>();
        BpfMap map = maps.apply(MapShape.FAILURE_COUNTS);
        map.forEach((key, value) -> counts.add(new DataPathCounts.Failures(
                new Place(DiagnosisAbi.FailureKey.PROXY.getInt(key), DiagnosisAbi.FailureKey.TARGET.getInt(key)),
                Failure.values()[DiagnosisAbi.FailureKey.KIND.getInt(key)],
                sum(map, value))));
        return counts;
    }

    /** How many failed connections were only counted. */
    public long failuresOmitted() {
        return IntStream.range(0, Failure.values().length)
                .mapToLong(this::omitted)
                .sum();
    }

    /** The records for which a budget or its ring buffer had no room, by {@code enum budget_number}. */
    public long omitted(int budget) {
        BpfMap map = maps.apply(MapShape.OMITTED);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(map.valueSize(), 8);
            map.lookup(arena.allocateFrom(JAVA_INT, budget), value);
            return sum(map, value);
        }
    }

    /** Events that were lost because the ring buffer was full. */
    public long eventsLost() {
        BpfMap map = maps.apply(MapShape.EVENTS_LOST);
        try (Arena arena = Arena.ofConfined()) {
            return sum(map, map.element(arena));
        }
    }

    /** The programs' clock when expiry last ran, at most a twentieth of a second ago. */
    public static long jiffies(BpfMap expiry) {
        try (Arena arena = Arena.ofConfined()) {
            return NodeAbi.Expiry.JIFFIES.get(expiry.element(arena));
        }
    }

    private static long sum(BpfMap map, MemorySegment value) {
        long sum = 0;
        for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
            sum += value.get(ValueLayout.JAVA_LONG_UNALIGNED, (long) cpu * map.cpuStride());
        }
        return sum;
    }

    static long sum(BpfMap map, MemorySegment value, Field field, int index) {
        long sum = 0;
        for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
            sum += field.get(ofCpu(map, value, cpu), index);
        }
        return sum;
    }

    private static MemorySegment ofCpu(BpfMap map, MemorySegment value, int cpu) {
        return value.asSlice((long) cpu * map.cpuStride(), map.cpuStride());
    }
}
