package io.weir.policy;

import io.weir.model.NodeId;
import java.util.Comparator;

/**
 * A timestamp of a hybrid logical clock. It is close to the wall clock, and is later than every timestamp that the
 * issuing node has seen.
 *
 * @param millis milliseconds since 1970, 0 to {@link #MAX_MILLIS}
 * @param counter orders timestamps within a millisecond
 * @param node the node that issued the timestamp
 */
public record HybridTime(long millis, int counter, NodeId node) implements Comparable<HybridTime> {

    /** The largest valid time, in the year 6429. */
    public static final long MAX_MILLIS = (1L << 47) - 1;

    private static final Comparator<HybridTime> ORDER = Comparator.comparingLong(HybridTime::millis)
            .thenComparingInt(HybridTime::counter)
            .thenComparing(HybridTime::node);

    public HybridTime {
        if (millis < 0 || millis > MAX_MILLIS || counter < 0) {
            throw new IllegalArgumentException("invalid timestamp: " + millis + " ms, counter " + counter);
        }
    }

    HybridTime next(NodeId issuer) {
        return counter == Integer.MAX_VALUE
                ? new HybridTime(millis + 1, 0, issuer)
                : new HybridTime(millis, counter + 1, issuer);
    }

    @Override
    public int compareTo(HybridTime other) {
        return ORDER.compare(this, other);
    }

    static HybridTime max(HybridTime first, HybridTime second) {
        return first.compareTo(second) >= 0 ? first : second;
    }
}
