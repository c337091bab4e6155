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
     * @param halfOpen how many of the target's handshakes have neither completed nor timed out, for all proxies
     * @param byProxy the handshake counters by proxy id; a proxy with no handshakes may have no entry
     */
    record Reading(Tally total, long halfOpen, Map<Integer, Tally> byProxy) {

        public Tally of(int proxy) {
            return byProxy.getOrDefault(proxy, new Tally(0, 0, 0, 0, 0, 0));
        }
    }

    /** Returns the counters by target index, omitting unknown targets. May throw {@link DataplaneException}. */
    Map<Integer, Reading> readCounters(Set<Integer> targets);
}
