package io.weir.dataplane.maps;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.abi.TargetAbi.ConnectionCounts;
import io.weir.dataplane.abi.TargetAbi.ConnectionKey;
import io.weir.dataplane.abi.TargetAbi.HandshakeCounts;
import io.weir.dataplane.abi.TargetAbi.TargetCounters;
import io.weir.engine.Tally;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Cpus;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/**
 * Adds up each proxy's handshakes with targets. Each target has counter slots for only a few proxies. When these slots
 * are taken, the data path counts the other proxies' handshakes in the overflow map {@code connections}.
 */
final class HandshakeCounters {

    private final Map<Integer, Map<Integer, Tally>> byTarget = new HashMap<>();
    private boolean hasFullSlots;

    /** Adds the handshakes from the per-proxy slots of one CPU's {@code struct target_counters}. */
    void addSlots(int target, MemorySegment counters) {
        int slots = TargetCounters.PROXIES.count();
        for (int slot = 0; slot < slots; slot++) {
            int proxy = (int) TargetCounters.PROXIES.get(counters, slot);
            if (proxy != 0) {
                add(proxy, target, TargetCounters.PROXY_HANDSHAKES.slice(counters, slot));
                hasFullSlots |= slot == slots - 1;
            }
        }
    }

    /**
     * Adds the handshakes from the overflow map {@code connections}. Each target has counter slots for only a few
     * proxies. The handshakes of any further proxies are counted in the overflow map.
     *
     * <p>The map is large, so it is read only if some target has run out of slots. Call {@link #addSlots} first,
     * because it detects such targets.
     */
    void addProxiesWithoutSlot(Function<String, BpfMap> maps) {
        if (!hasFullSlots) {
            return;
        }
        BpfMap pairs = maps.apply(MapShape.CONNECTIONS);
        pairs.forEach((key, value) -> {
            for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
                MemorySegment counts = ConnectionCounts.HANDSHAKES.slice(PerCpu.cpuSlice(pairs, value, cpu), 0);
                add(ConnectionKey.PROXY.getInt(key), ConnectionKey.TARGET.getInt(key), counts);
            }
        });
    }

    Map<Integer, Tally> byProxy(int target) {
        return Map.copyOf(byTarget.getOrDefault(target, Map.of()));
    }

    private void add(int proxy, int target, MemorySegment counts) {
        Map<Integer, Tally> tallies = byTarget.computeIfAbsent(target, _ -> new HashMap<>());
        Tally sum = tallies.getOrDefault(proxy, new Tally(0, 0, 0, 0, 0, 0));
        tallies.put(
                proxy,
                new Tally(
                        0,
                        sum.syns() + HandshakeCounts.EVENTS.get(counts, TargetAbi.HANDSHAKE_STARTED),
                        sum.handshakes() + HandshakeCounts.EVENTS.get(counts, TargetAbi.HANDSHAKE_COMPLETED),
                        sum.handshakeResets() + HandshakeCounts.EVENTS.get(counts, TargetAbi.HANDSHAKE_REFUSED),
                        sum.handshakeTimeouts() + HandshakeCounts.EVENTS.get(counts, TargetAbi.HANDSHAKE_TIMED_OUT),
                        sum.earlyResets() + HandshakeCounts.EVENTS.get(counts, TargetAbi.HANDSHAKE_THEN_RESET)));
    }
}
