package io.weir.engine.image;

import java.time.Duration;
import java.util.Map;
import java.util.Set;

/** A fake {@link ActiveFlows} that has one flow count per target, and reports that count for every proxy. */
@FunctionalInterface
public interface CountedFlows extends ActiveFlows {

    @Override
    default long flowsOn(int proxy, int target) {
        return flowsOn(target);
    }

    @Override
    default Map<Integer, Long> flowsOfOtherProxies(Set<Integer> proxies) {
        return Map.of();
    }

    @Override
    default Map<Integer, Duration> oldestFlows() {
        return Map.of();
    }

    @Override
    default long handovers() {
        return 0;
    }

    @Override
    default int highestProxy() {
        return 0;
    }
}
