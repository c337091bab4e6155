package io.weir.packet;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.stats.Reason;
import java.util.EnumMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * All counters of the data path, summed over the CPUs.
 *
 * @param reasons the number of packets for each reason code; zero counts are omitted
 * @param targets the counters of each target; zero counts are omitted
 * @param connections the number of connections opened so far, by proxy id and target index, with keys like "1 to 2"
 * @param flows the number of flows that completed their handshake and are still in the table, even if they have ended
 */
public record Counters(
        Map<Reason, Long> reasons, Map<Integer, Map<Count, Long>> targets, Map<String, Long> connections, long flows) {

    /** The fields of struct target_counters. */
    public enum Count {
        PACKETS_FORWARD(TargetAbi.TargetCounters.PACKETS, 0),
        PACKETS_REPLY(TargetAbi.TargetCounters.PACKETS, 1),
        BYTES_FORWARD(TargetAbi.TargetCounters.BYTES, 0),
        BYTES_REPLY(TargetAbi.TargetCounters.BYTES, 1),
        CONNECTIONS(TargetAbi.TargetCounters.CONNECTIONS, 0),
        ACTIVE(TargetAbi.TargetCounters.ACTIVE, 0),
        SYNS(TargetAbi.TargetCounters.SYNS, 0),
        HANDSHAKES(TargetAbi.TargetCounters.HANDSHAKES, 0),
        HANDSHAKE_RESETS(TargetAbi.TargetCounters.HANDSHAKE_RESETS, 0),
        HANDSHAKE_TIMEOUTS(TargetAbi.TargetCounters.HANDSHAKE_TIMEOUTS, 0),
        EARLY_RESETS(TargetAbi.TargetCounters.EARLY_RESETS, 0);

        private final Field field;
        private final int index;

        Count(Field field, int index) {
            this.field = field;
            this.index = index;
        }

        Field field() {
            return field;
        }

        int index() {
            return index;
        }
    }

    /** Returns how much each counter has changed since {@code before}. Unchanged counters are omitted. */
    public Counters since(Counters before) {
        Set<Integer> allTargets = new TreeSet<>(targets.keySet());
        allTargets.addAll(before.targets.keySet());
        Map<Integer, Map<Count, Long>> changed = new TreeMap<>();
        for (int target : allTargets) {
            Map<Count, Long> counts = targets.getOrDefault(target, Map.of());
            Map<Count, Long> previous = before.targets.getOrDefault(target, Map.of());
            Map<Count, Long> difference =
                    counts.equals(previous) ? Map.of() : minus(counts, previous, new EnumMap<>(Count.class));
            if (!difference.isEmpty()) {
                changed.put(target, difference);
            }
        }
        return new Counters(
                minus(reasons, before.reasons, new EnumMap<>(Reason.class)),
                changed,
                minus(connections, before.connections, new TreeMap<>()),
                flows - before.flows);
    }

    private static <K> Map<K, Long> minus(Map<K, Long> current, Map<K, Long> before, Map<K, Long> result) {
        result.putAll(current);
        before.forEach((key, value) -> result.merge(key, -value, Long::sum));
        result.values().removeIf(difference -> difference == 0);
        return result;
    }
}
