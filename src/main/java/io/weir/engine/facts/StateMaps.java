package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

public final class StateMaps {

    private StateMaps() {}

    /** Returns the keys whose values match, as a mutable set. */
    public static <K, V> Set<K> keys(Map<K, V> map, Predicate<V> matches) {
        Set<K> keys = new HashSet<>();
        map.forEach((key, value) -> {
            if (matches.test(value)) {
                keys.add(key);
            }
        });
        return keys;
    }

    public static Set<ProxyTarget> unhealthy(Conditions conditions) {
        return keys(conditions.health(), health -> health.status() == HealthTrack.Status.UNHEALTHY);
    }

    /** Filters a map by key. Returns the same instance if all entries are kept. */
    static <V> Map<ProxyTarget, V> filter(Map<ProxyTarget, V> map, Predicate<ProxyTarget> keep) {
        if (map.keySet().stream().allMatch(keep)) {
            return map;
        }
        Map<ProxyTarget, V> result = new HashMap<>(map);
        result.keySet().removeIf(keep.negate());
        return result;
    }

    static <K, V> Map<K, V> merged(Map<K, V> older, Map<K, V> newer) {
        Map<K, V> result = new HashMap<>(older);
        result.putAll(newer);
        return result;
    }
}
