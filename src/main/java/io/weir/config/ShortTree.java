// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import io.weir.config.keys.SettingsKeys;
import io.weir.config.keys.TargetKeys;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Builds a {@link ConfigTree} that omits every key whose value is the default. */
final class ShortTree {

    private static final int EQUAL_WEIGHT = TargetKeys.DEFAULT_WEIGHT;
    private static final Map<String, Object> PROXY_DEFAULTS = ConfigTree.of(ConfigParts.proxy(
            Map.of("name", "p", "listen", Map.of("port", 1), "default-target", "192.0.2.1:1"), Settings.DEFAULT));
    private static final Object PROTOCOLS = map(PROXY_DEFAULTS.get("listen")).getOrDefault("protocols", "");
    private static final Map<String, Object> SETTINGS = SettingsKeys.STRUCTURE.write(Settings.DEFAULT);
    private static final Map<String, Object> NESTED_DEFAULTS =
            Map.of("session-persistence", false, "dns-refresh-seconds", 30L, "protocols", PROTOCOLS);

    private ShortTree() {}

    static Map<String, Object> of(Proxy proxy) {
        Map<String, Object> defaults = new HashMap<>(PROXY_DEFAULTS);
        defaults.keySet().removeAll(List.of("name", "listen", "default-target"));
        return map(shorten(without(ConfigTree.of(proxy), defaults)));
    }

    static Map<String, Object> of(Settings settings, Predicate<String> keys) {
        Map<String, Object> tree = without(SettingsKeys.STRUCTURE.write(settings), SETTINGS);
        tree.keySet().removeIf(keys.negate());
        tree.replaceAll(
                (key, value) -> value instanceof Map<?, ?> ? without(map(value), map(SETTINGS.get(key))) : value);
        return tree;
    }

    private static Object shorten(Object value) {
        if (value instanceof List<?> list) {
            boolean unweighted =
                    list.stream().allMatch(item -> Objects.equals(map(item).get("weight"), EQUAL_WEIGHT));
            return list.stream()
                    .map(item -> shorten(unweighted ? without(map(item), Map.of("weight", EQUAL_WEIGHT)) : item))
                    .toList();
        }
        if (value instanceof Map<?, ?>) {
            Map<String, Object> tree = without(map(value), NESTED_DEFAULTS);
            tree.replaceAll((key, child) -> key.equals("headers") ? child : shorten(child));
            return tree;
        }
        return value;
    }

    private static Map<String, Object> without(Map<String, Object> tree, Map<String, Object> defaults) {
        Map<String, Object> rest = new LinkedHashMap<>(tree);
        defaults.forEach(rest::remove);
        return rest;
    }

    @SuppressWarnings("unchecked") // configuration trees have only string keys
    static Map<String, Object> map(@Nullable Object value) {
        return value instanceof Map<?, ?> ? (Map<String, Object>) value : Map.of();
    }
}
