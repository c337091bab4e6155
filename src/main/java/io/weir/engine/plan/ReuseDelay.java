package io.weir.engine.plan;

import io.weir.model.Settings;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Defines how long a freed id or table in the BPF maps must stay unused before it is allocated again. */
public final class ReuseDelay {

    /** How long a freed group id or Maglev table stays unused. Packets in flight may still need it for a moment. */
    public static final long IN_FLIGHT_MS = 2_000;

    private static final long TARGET_MS = 60_000;

    private ReuseDelay() {}

    /**
     * Returns the delay before a target's index can be reused. The delay is at least twice the SYN timeout, so that
     * half-open flows expire first.
     */
    static long targetMs(Settings settings) {
        return Math.max(TARGET_MS, 2 * settings.timeouts().syn().toMillis());
    }

    static boolean hasElapsed(long since, long delayMs, long now) {
        return since != Ids.IN_USE && now - since >= delayMs;
    }

    /**
     * Releases freed IDs for reuse after a delay, and returns those that must still wait. The delay starts when the BPF
     * maps stop using an ID.
     */
    static <K> Map<K, Long> expire(Map<K, Long> freed, Set<K> inMaps, long now, Consumer<K> release) {
        Map<K, Long> waiting = new HashMap<>();
        freed.forEach((key, since) -> {
            if (inMaps.contains(key)) {
                waiting.put(key, now);
            } else if (hasElapsed(since, IN_FLIGHT_MS, now)) {
                release.accept(key);
            } else {
                waiting.put(key, since);
            }
        });
        return waiting;
    }

    /** Returns the indices of the targets that are due to be checked for remaining flows. */
    public static Set<Integer> targetsToCheck(Ids ids, Settings settings, long now) {
        long delayMs = targetMs(settings);
        Set<Integer> indices = new HashSet<>();
        for (Ids.TargetId target : ids.targets().ids().values()) {
            if (hasElapsed(target.idleSince(), delayMs, now)) {
                indices.add(target.index());
            }
        }
        for (Ids.ListenerPort port : ids.listenerPorts().values()) {
            if (hasElapsed(port.idleSince(), delayMs, now)) {
                indices.addAll(port.targets());
            }
        }
        return indices;
    }
}
