package io.weir.engine.image;

import io.weir.engine.DataplaneException;
import io.weir.engine.Tally;
import java.util.Map;
import java.util.Set;

/** Reads the counters of targets, for circuit breakers. */
@FunctionalInterface
public interface TargetCounters {

    TargetCounters NONE = targets -> Map.of();

    /**
     * Reads the counters of the targets with these indices.
     *
     * @return the counters by index; unknown targets are absent
     * @throws DataplaneException if the counters cannot be read
     */
    Map<Integer, Tally> tallies(Set<Integer> targets);
}
