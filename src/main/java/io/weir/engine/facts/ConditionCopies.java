package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.Recovery;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

final class ConditionCopies {

    private ConditionCopies() {}

    /**
     * Returns the targets whose current weight may differ from their configured weight. These are the targets that are
     * unhealthy, or that have a health override, a circuit breaker state, a drain or a slow start.
     */
    static Set<ProxyTarget> adjusted(Conditions conditions) {
        Set<ProxyTarget> all = new HashSet<>(conditions.forced().keySet());
        all.addAll(conditions.circuits().keySet());
        all.addAll(conditions.drains().keySet());
        all.addAll(conditions.backSince().keySet());
        conditions.health().forEach((target, found) -> {
            if (found.status() == HealthTrack.Status.UNHEALTHY) {
                all.add(target);
            }
        });
        return all;
    }

    /** Whether no target has a check result, override, circuit breaker, drain or slow start. Ignores counters. */
    static boolean isEmpty(Conditions conditions) {
        return conditions.health().isEmpty()
                && conditions.forced().isEmpty()
                && conditions.circuits().isEmpty()
                && conditions.drains().isEmpty()
                && conditions.backSince().isEmpty();
    }

    static Conditions only(Conditions conditions, Predicate<ProxyTarget> kept) {
        return new Conditions(
                only(conditions.health(), kept),
                only(conditions.forced(), kept),
                only(conditions.circuits(), kept),
                only(conditions.drains(), kept),
                only(conditions.backSince(), kept),
                conditions.balances(),
                conditions.tallies());
    }

    /** Filters a map by target. Returns the same map instance if no entry is removed. */
    static <V> Map<ProxyTarget, V> only(Map<ProxyTarget, V> map, Predicate<ProxyTarget> kept) {
        if (map.keySet().stream().allMatch(kept)) {
            return map;
        }
        Map<ProxyTarget, V> rest = new HashMap<>(map);
        rest.keySet().removeIf(kept.negate());
        return rest;
    }

    /** Ends slow start for the targets that have reached their full weight. */
    static Conditions withoutRecovered(Conditions conditions, Duration step, long now) {
        if (conditions.backSince().values().stream().noneMatch(since -> Recovery.percent(since, step, now) == 100)) {
            return conditions;
        }
        Map<ProxyTarget, Long> left = new HashMap<>(conditions.backSince());
        left.values().removeIf(since -> Recovery.percent(since, step, now) == 100);
        return conditions.withBackSince(left);
    }

    static <K, V> Map<K, V> merged(Map<K, V> earlier, Map<K, V> later) {
        Map<K, V> all = new HashMap<>(earlier);
        all.putAll(later);
        return all;
    }

    static <K, V> Map<K, V> minus(Map<K, V> map, K key) {
        Map<K, V> less = new HashMap<>(map);
        less.remove(key);
        return less;
    }
}
