package io.weir.failover;

import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * What happened to the client's connections during a failover.
 *
 * @param held the connections that were already open
 * @param fresh the newly opened connections
 * @param failures the number of broken connections, by cause
 * @param pauseMillis the longest pause of the client process itself
 */
public record Outcome(
        Map<Group, GroupResult> held, NewConnections fresh, Map<String, Long> failures, double pauseMillis) {

    /** Groups of connections in the report. */
    public enum Group {
        BUSY,
        IDLE,
        PUSH,
        /** Connections that were 0.1 s to 1 s old when the measurement started. */
        YOUNG,
        /** The connections that were opened just before the simulated failure. */
        YOUNGEST
    }

    public Outcome {
        held = Map.copyOf(held);
        failures = Map.copyOf(failures);
    }

    public GroupResult of(Group group) {
        return held.getOrDefault(group, new GroupResult(0, 0, 0, List.of()));
    }

    /** Returns the number of connections that were open before the failover event. */
    public long total() {
        return held.values().stream().mapToLong(GroupResult::total).sum();
    }

    public long survivors() {
        return held.values().stream().mapToLong(GroupResult::survivors).sum();
    }

    /** The number of connections that were reset, closed early, or got wrong bytes. */
    public long broken() {
        return held.values().stream().mapToLong(GroupResult::broken).sum();
    }

    /**
     * The results of a group of connections that were open before the failover event.
     *
     * @param total the number of connections in the group
     * @param broken how many connections were reset, were closed early, or received wrong bytes
     * @param silent how many connections stopped receiving data
     * @param stallMillis the longest stall of each surviving connection, in ascending order
     */
    public record GroupResult(long total, long broken, long silent, List<Double> stallMillis) {

        public GroupResult {
            stallMillis = List.copyOf(stallMillis);
        }

        public long survivors() {
            return total - broken - silent;
        }

        /** Returns a quantile (0 to 1) of the stall times in milliseconds, or 0 if no connection survived. */
        public double stallQuantile(double quantile) {
            return stallMillis.isEmpty()
                    ? 0
                    : stallMillis.get((int) Math.min(stallMillis.size() - 1L, (long) (quantile * stallMillis.size())));
        }
    }

    /**
     * Statistics on the connections opened during a measurement.
     *
     * @param failed how many could not connect
     * @param broken how many connected but broke later
     * @param refusedMillis how long SYNs went unanswered
     */
    public record NewConnections(long attempts, long failed, long broken, double refusedMillis, double slowestMillis) {}

    /** Converts durations from nanoseconds to milliseconds, and sorts them in ascending order. */
    static List<Double> toSortedMillis(long[] nanos) {
        return Arrays.stream(nanos).sorted().mapToObj(stall -> stall / 1e6).toList();
    }
}
