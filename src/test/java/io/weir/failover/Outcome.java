package io.weir.failover;

import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * What happened to the checking client's connections during a measurement.
 *
 * @param held by group: busy, idle, push, and those opened in the last second before the event
 * @param fresh connections that were opened after the start of the measurement
 * @param failures the reasons of broken connections, with their numbers
 * @param pauseMillis the longest pause of the client itself
 */
public record Outcome(Map<Group, Held> held, Fresh fresh, Map<String, Long> failures, double pauseMillis) {

    /** Groups of connections in the report. */
    public enum Group {
        BUSY,
        IDLE,
        PUSH,
        /** Opened in the last second before the mark, but not in its last tenth. */
        YOUNG,
        /** Opened between the last tenth of a second before the mark and the event. */
        YOUNGEST
    }

    public Outcome {
        held = Map.copyOf(held);
        failures = Map.copyOf(failures);
    }

    /** The results of a group; empty results if it had no connections. */
    public Held of(Group group) {
        return held.getOrDefault(group, new Held(0, 0, 0, List.of()));
    }

    /** The number of all held connections. */
    public long total() {
        return held.values().stream().mapToLong(Held::total).sum();
    }

    public long survivors() {
        return held.values().stream().mapToLong(Held::survivors).sum();
    }

    /** The number of connections that were reset, closed early, or got wrong bytes. */
    public long broken() {
        return held.values().stream().mapToLong(Held::broken).sum();
    }

    /**
     * @param total how many were established at the mark
     * @param broken how many were reset, closed early, or got wrong bytes
     * @param silent how many got no more data
     * @param stallMillis the longest stall of each surviving connection, ascending
     */
    public record Held(long total, long broken, long silent, List<Double> stallMillis) {

        public Held {
            stallMillis = List.copyOf(stallMillis);
        }

        public long survivors() {
            return total - broken - silent;
        }

        /** @param share 0 to 1; the result is 0 without connections */
        public double stall(double share) {
            return stallMillis.isEmpty()
                    ? 0
                    : stallMillis.get((int) Math.min(stallMillis.size() - 1L, (long) (share * stallMillis.size())));
        }
    }

    /**
     * @param attempts how many connections were tried
     * @param failed how many were not established
     * @param broken how many were established, and then reset, closed early, or got wrong bytes
     * @param refusedMillis from the first to the last connection whose first SYN got no answer
     * @param slowestMillis the longest time of a successful connection
     */
    public record Fresh(long attempts, long failed, long broken, double refusedMillis, double slowestMillis) {}

    /** Converts to milliseconds in ascending order. */
    static List<Double> millis(long[] nanos) {
        return Arrays.stream(nanos).sorted().mapToObj(stall -> stall / 1e6).toList();
    }
}
