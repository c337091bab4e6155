package io.weir.dataplane.maps;

import static io.weir.dataplane.maps.PerCpu.cpuSlice;
import static io.weir.dataplane.maps.PerCpu.sum;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.HelloAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.abi.TargetAbi.ConnectionCounts;
import io.weir.dataplane.abi.TargetAbi.ConnectionKey;
import io.weir.dataplane.abi.TargetAbi.TargetCounters;
import io.weir.engine.Tally;
import io.weir.engine.image.TargetCounters.Reading;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Cpus;
import io.weir.linux.bpf.MapSlices;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Failure;
import io.weir.stats.HelloOutcome;
import io.weir.stats.Reason;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;

/** The data path's counters, summed over all CPUs. */
public record Counters(BpfMaps maps) implements DataPathCounts {

    private static final int TARGETS_PER_BATCH = 128;
    private static final Tally NO_HANDSHAKES = new Tally(0, 0, 0, 0, 0, 0);

    /** The counters of a target since it was added. {@code open} is its current number of open connections. */
    public record TargetCounts(
            long packetsToTarget,
            long packetsToClient,
            long bytesToTarget,
            long bytesToClient,
            long connections,
            long open,
            long halfOpen,
            Tally tally) {

        Traffic traffic() {
            return new Traffic(
                    open, new Volume(packetsToTarget, bytesToTarget), new Volume(packetsToClient, bytesToClient));
        }
    }

    /** Statistics from the BPF timer that removes expired flows. */
    public record Expiry(long flows, long expired, long slices, long rounds, long halfOpen) {}

    public Map<Reason, Long> packetsByReason() {
        Map<Reason, Long> counts = new EnumMap<>(Reason.class);
        BpfMap map = maps.map(MapShape.VERDICTS);
        map.forEach((key, value) -> {
            int reason = key.get(JAVA_INT, 0);
            long sum = sum(value);
            if (sum > 0 && reason < Reason.values().length) {
                counts.put(Reason.values()[reason], sum);
            }
        });
        return counts;
    }

    @Override
    public List<Verdict> verdicts() {
        Map<Reason, Long> packets = packetsByReason();
        return Arrays.stream(Reason.values())
                .filter(reason -> reason != Reason.NONE)
                .map(reason -> new Verdict(reason.verdict().text(), reason.text(), packets.getOrDefault(reason, 0L)))
                .toList();
    }

    public TargetCounts target(int index) {
        BpfMap map = maps.map(MapShape.TARGET_COUNTERS);
        byte[] value = map.get(index).toArray(ValueLayout.JAVA_BYTE);
        int open = PoolAbi.Load.ACTIVE.getInt(maps.map(MapShape.LOADS).get(index));
        return counts(map, value, open);
    }

    @Override
    public Map<Integer, Traffic> targets(Set<Integer> indices) {
        Map<Integer, Traffic> traffic = HashMap.newHashMap(indices.size());
        forEachTarget(indices, (index, counts) -> traffic.put(index, counts.traffic()));
        return traffic;
    }

    private void forEachTarget(Set<Integer> indices, BiConsumer<Integer, TargetCounts> visitor) {
        BpfMap map = maps.map(MapShape.TARGET_COUNTERS);
        BpfMap loads = maps.map(MapShape.LOADS);
        int[] open = new int[loads.info().maxEntries()];
        read(loads, indices, (index, load) -> open[index] = PoolAbi.Load.ACTIVE.getInt(load));
        byte[] copy = new byte[map.valueSize()]; // an array is faster to read than a MemorySegment
        read(map, indices, (index, value) -> {
            MemorySegment.copy(value, ValueLayout.JAVA_BYTE, 0, copy, 0, copy.length);
            visitor.accept(index, counts(map, copy, open[index]));
        });
    }

    /**
     * Visits each target's per-proxy counters, once for each CPU. A target has counter slots for only a few proxies.
     *
     * @return true if any target has used all its slots. The caller must then also read the BPF map {@code
     *     connections}, which holds the counters that did not fit
     */
    private boolean forEachProxySlot(Set<Integer> indices, Field field, BiConsumer<Place, MemorySegment> visitor) {
        BpfMap map = maps.map(MapShape.TARGET_COUNTERS);
        int slots = TargetCounters.PROXIES.count();
        BitSet usedSlots = new BitSet();
        read(map, indices, (target, value) -> {
            for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
                MemorySegment counters = cpuSlice(map, value, cpu);
                for (int slot = 0; slot < slots; slot++) {
                    int proxy = (int) TargetCounters.PROXIES.get(counters, slot);
                    if (proxy != 0) {
                        visitor.accept(new Place(proxy, target), field.slice(counters, slot));
                        usedSlots.set(slot);
                    }
                }
            }
        });
        return usedSlots.get(slots - 1);
    }

    /** Reads elements of an array in batches, because a system call for each of 16,000 targets is slow. */
    private static void read(BpfMap array, Set<Integer> indices, BiConsumer<Integer, MemorySegment> visitor) {
        BitSet selected = new BitSet();
        indices.forEach(selected::set);
        try (MapSlices slices = array.slices(Math.clamp(selected.length(), 1, TARGETS_PER_BATCH))) {
            slices.walk((key, value) -> {
                int index = key.get(JAVA_INT, 0);
                if (selected.get(index)) {
                    visitor.accept(index, value);
                }
                return index + 1 < selected.length();
            });
        }
    }

    public Map<Integer, Reading> tallies(Set<Integer> indices) {
        Map<Integer, Map<Integer, Tally>> handshakes = new HashMap<>();
        BiConsumer<Place, MemorySegment> add = (pair, counts) -> {
            Map<Integer, Tally> byProxy = handshakes.computeIfAbsent(pair.target(), _ -> new HashMap<>());
            byProxy.put(pair.proxy(), addHandshakes(byProxy.getOrDefault(pair.proxy(), NO_HANDSHAKES), counts));
        };
        if (forEachProxySlot(indices, TargetCounters.PROXY_HANDSHAKES, add)) {
            BpfMap pairs = maps.map(MapShape.CONNECTIONS); // a large map, so it is read only if needed
            pairs.forEach((key, value) -> {
                for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
                    add.accept(proxyTarget(key), ConnectionCounts.HANDSHAKES.slice(cpuSlice(pairs, value, cpu), 0));
                }
            });
        }
        Map<Integer, Reading> tallies = new HashMap<>();
        forEachTarget(indices, (index, counts) -> {
            Map<Integer, Tally> byProxy = Map.copyOf(handshakes.getOrDefault(index, Map.of()));
            tallies.put(index, new Reading(counts.tally(), counts.halfOpen(), byProxy));
        });
        return tallies;
    }

    private static Tally addHandshakes(Tally sum, MemorySegment counts) {
        Field events = TargetAbi.HandshakeCounts.EVENTS;
        return new Tally(
                0,
                sum.syns() + events.get(counts, TargetAbi.HANDSHAKE_STARTED),
                sum.handshakes() + events.get(counts, TargetAbi.HANDSHAKE_COMPLETED),
                sum.handshakeResets() + events.get(counts, TargetAbi.HANDSHAKE_REFUSED),
                sum.handshakeTimeouts() + events.get(counts, TargetAbi.HANDSHAKE_TIMED_OUT),
                sum.earlyResets() + events.get(counts, TargetAbi.HANDSHAKE_THEN_RESET));
    }

    public int highestProxy() {
        return connections().keySet().stream().mapToInt(Place::proxy).max().orElse(0);
    }

    private static TargetCounts counts(BpfMap map, byte[] value, int open) {
        return new TargetCounts(
                sum(map, value, TargetCounters.PACKETS, FlowAbi.DIRECTION_FORWARD),
                sum(map, value, TargetCounters.PACKETS, FlowAbi.DIRECTION_REPLY),
                sum(map, value, TargetCounters.BYTES, FlowAbi.DIRECTION_FORWARD),
                sum(map, value, TargetCounters.BYTES, FlowAbi.DIRECTION_REPLY),
                sum(map, value, TargetCounters.CONNECTIONS, 0),
                Math.max(0, open),
                Math.max(0, sum(map, value, TargetCounters.HALF_OPEN, 0)),
                new Tally(
                        Math.max(0, open),
                        sum(map, value, TargetCounters.SYNS, 0),
                        sum(map, value, TargetCounters.HANDSHAKES, 0),
                        sum(map, value, TargetCounters.HANDSHAKE_RESETS, 0),
                        sum(map, value, TargetCounters.HANDSHAKE_TIMEOUTS, 0),
                        sum(map, value, TargetCounters.EARLY_RESETS, 0)));
    }

    /** The number of a target's established and closing flows. */
    public long active(int index) {
        return sumOfTarget(index, TargetCounters.ACTIVE);
    }

    public long halfOpen(int index) {
        return sumOfTarget(index, TargetCounters.HALF_OPEN);
    }

    private long sumOfTarget(int index, Field field) {
        BpfMap map = maps.map(MapShape.TARGET_COUNTERS);
        return sum(map, map.get(index), field, 0);
    }

    public long open(int proxy, int target) {
        BpfMap map = maps.map(MapShape.CONNECTIONS);
        MemorySegment key = ConnectionKey.LAYOUT.allocate();
        ConnectionKey.PROXY.set(key, proxy);
        ConnectionKey.TARGET.set(key, target);
        return sum(map, map.get(key), ConnectionCounts.OPEN, 0);
    }

    public Map<Integer, Long> openOfOtherProxies(Set<Integer> proxies) {
        Map<Integer, Long> open = new HashMap<>();
        unclampedConnections().forEach((pair, counts) -> {
            if (!proxies.contains(pair.proxy())) {
                open.merge(pair.target(), counts.active(), Long::sum);
            }
        });
        return open;
    }

    @Override
    public Map<Place, Connections> connections() {
        Map<Place, Connections> connections = unclampedConnections();
        connections.replaceAll((_, counts) -> new Connections(counts.opened(), Math.max(0, counts.active())));
        return connections;
    }

    /** Sums the per-CPU connection counts. A sum can be negative, because the CPUs are not read at the same instant. */
    private Map<Place, Connections> unclampedConnections() {
        Map<Place, Connections> counts = new HashMap<>();
        BpfMap map = maps.map(MapShape.CONNECTIONS);
        map.forEach((key, value) -> counts.put(
                proxyTarget(key),
                new Connections(
                        sum(map, value, ConnectionCounts.OPENED, 0), sum(map, value, ConnectionCounts.OPEN, 0))));
        return counts;
    }

    /** Sums the traffic from the two BPF maps that count it; see count_traffic() in bpf/flow/counts.h. */
    @Override
    public Map<Place, Traffic> trafficByProxy(Set<Integer> indices) {
        Map<Place, Traffic> traffic = new HashMap<>();
        BpfMap pairs = maps.map(MapShape.CONNECTIONS);
        pairs.forEach((key, value) -> {
            Place pair = proxyTarget(key);
            if (indices.contains(pair.target())) {
                long open = Math.max(0, sum(pairs, value, ConnectionCounts.OPEN, 0));
                traffic.put(pair, new Traffic(open, Traffic.NONE.forward(), Traffic.NONE.reverse()));
                for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
                    add(traffic, pair, ConnectionCounts.TRAFFIC.slice(cpuSlice(pairs, value, cpu), 0));
                }
            }
        });
        forEachProxySlot(indices, TargetCounters.PROXY_TRAFFIC, (pair, totals) -> add(traffic, pair, totals));
        return traffic;
    }

    private static void add(Map<Place, Traffic> traffic, Place pair, MemorySegment totals) {
        Traffic added =
                new Traffic(0, volume(totals, FlowAbi.DIRECTION_FORWARD), volume(totals, FlowAbi.DIRECTION_REPLY));
        traffic.put(pair, added.plus(traffic.getOrDefault(pair, Traffic.NONE)));
    }

    private static Volume volume(MemorySegment totals, int direction) {
        return new Volume(
                FlowAbi.FlowTotals.PACKETS.get(totals, direction), FlowAbi.FlowTotals.BYTES.get(totals, direction));
    }

    @Override
    public Map<Place, Long> sourcePorts() {
        Map<Place, Long> counts = new HashMap<>();
        BpfMap map = maps.map(MapShape.CONNECTIONS);
        map.forEach((key, value) ->
                counts.put(proxyTarget(key), Math.max(0, sum(map, value, ConnectionCounts.PORTS, 0))));
        return counts;
    }

    @Override
    public int sourcePortsPerAddress() {
        try (SettingsTable settings = new SettingsTable(maps.map(MapShape.SETTINGS))) {
            return settings.ownSourcePorts();
        }
    }

    /**
     * Returns the usage and capacity of the flow table. The entry "flows" counts two flows per established connection,
     * one for each direction. The entry "half_open_flows" can be a few seconds out of date.
     */
    @Override
    public Map<String, Table> tables() {
        Expiry expiry = expiry();
        long slots = (long) FlowAbi.FlowBucket.FLOWS.count()
                * maps.map(MapShape.FLOWS).info().maxEntries();
        try (SettingsTable settings = new SettingsTable(maps.map(MapShape.SETTINGS))) {
            return Map.of(
                    "flows", new Table(2 * expiry.flows(), 2L * settings.maxFlows()),
                    "half_open_flows", new Table(expiry.halfOpen(), slots));
        }
    }

    @Override
    public Map<Integer, Map<HelloOutcome, Long>> hellos() {
        Map<Integer, Map<HelloOutcome, Long>> counts = new HashMap<>();
        BpfMap map = maps.map(MapShape.HELLO_COUNTS);
        map.forEach((key, value) -> {
            Map<HelloOutcome, Long> proxyCounts = new EnumMap<>(HelloOutcome.class);
            for (HelloOutcome outcome : HelloOutcome.values()) {
                proxyCounts.put(outcome, sum(map, value, HelloAbi.HelloCounts.OUTCOMES, outcome.ordinal()));
            }
            counts.put(key.get(JAVA_INT, 0), proxyCounts);
        });
        return counts;
    }

    public Expiry expiry() {
        MemorySegment value = maps.map(MapShape.EXPIRY_STATE).get(0);
        return new Expiry(
                NodeAbi.Expiry.FLOWS.get(value),
                NodeAbi.Expiry.EXPIRED.get(value),
                NodeAbi.Expiry.SLICES.get(value),
                NodeAbi.Expiry.ROUNDS.get(value),
                NodeAbi.Expiry.HALF_OPEN.get(value));
    }

    @Override
    public List<Failures> failures() {
        List<Failures> counts = new ArrayList<>();
        BpfMap map = maps.map(MapShape.FAILURE_COUNTS);
        map.forEach((key, value) -> counts.add(new Failures(
                new Place(DiagnosisAbi.FailureKey.PROXY.getInt(key), DiagnosisAbi.FailureKey.TARGET.getInt(key)),
                Failure.values()[DiagnosisAbi.FailureKey.KIND.getInt(key)],
                sum(value))));
        return counts;
    }

    @Override
    public long failuresOmitted() {
        return IntStream.range(0, Failure.values().length)
                .mapToLong(this::omitted)
                .sum();
    }

    /**
     * Counts the data path's reports that were lost to a rate limit or a full ring buffer.
     *
     * @param budget the kind of report, as a value of {@code enum budget_number}
     */
    public long omitted(int budget) {
        return sum(maps.map(MapShape.OMITTED).get(budget));
    }

    @Override
    public long eventsLost() {
        return sum(maps.map(MapShape.EVENTS_LOST).get(0));
    }

    public long handovers() {
        return FlowCommandAbi.ShadowState.HANDOVERS.get(
                maps.map(MapShape.SHADOW_STATE).get(0));
    }

    /** Returns the jiffies that the expiry timer recorded at its last run, which was at most 50 ms ago. */
    public long jiffies() {
        return NodeAbi.Expiry.JIFFIES.get(maps.map(MapShape.EXPIRY_STATE).get(0));
    }

    private static Place proxyTarget(MemorySegment connectionKey) {
        return new Place(ConnectionKey.PROXY.getInt(connectionKey), ConnectionKey.TARGET.getInt(connectionKey));
    }
}
