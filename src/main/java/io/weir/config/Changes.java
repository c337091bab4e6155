package io.weir.config;

import io.weir.config.edn.Secrets;
import io.weir.config.keys.SettingsKeys;
import io.weir.config.schema.Key;
import io.weir.config.schema.Key.Restart;
import io.weir.config.schema.Structure;
import io.weir.model.Change;
import io.weir.model.ControlPlane;
import io.weir.model.Desired;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.TargetSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Lists the values that differ between two configurations. Proxies, routes and targets are matched by name, not by
 * position, so inserting an item counts as one change and reordering items counts as no change.
 */
public final class Changes {

    private static final Map<String, Restart> RESTART_BY_PATH = restartRules("settings", SettingsKeys.STRUCTURE);

    private final boolean hasAdmin;
    private final boolean hasCluster;

    private final List<Change> result = new ArrayList<>();

    private Changes(boolean hasAdmin, boolean hasCluster) {
        this.hasAdmin = hasAdmin;
        this.hasCluster = hasCluster;
    }

    private static Map<String, Restart> restartRules(String path, Structure<?> structure) {
        Map<String, Restart> result = new HashMap<>();
        for (Key<?, ?> key : structure.keys()) {
            String keyPath = path + "." + key.name();
            result.put(keyPath, key.restart());
            if (key.kind() instanceof Structure<?> nested) {
                result.putAll(restartRules(keyPath, nested));
            }
        }
        return result;
    }

    /** Returns the differences between two configurations, in the order of the keys in {@code after}. */
    public static List<Change> between(Desired before, Desired after) {
        ControlPlane old = before.settings().control();
        ControlPlane current = after.settings().control();
        Changes changes = new Changes(
                old.adminApi().enabled() || current.adminApi().enabled(),
                old.cluster().enabled() || current.cluster().enabled());
        changes.compareProxies(byName(before), byName(after));
        changes.compare(
                "settings",
                SettingsKeys.STRUCTURE.write(before.settings()),
                SettingsKeys.STRUCTURE.write(after.settings()));
        return List.copyOf(changes.result);
    }

    public static List<Change> between(Settings before, Settings after) {
        return between(new Desired(List.of(), before), new Desired(List.of(), after));
    }

    /** Compares two configurations, each given as a map from key path to value. */
    static List<Change> betweenParts(Map<String, Object> before, Map<String, Object> after) {
        Changes changes = new Changes(false, false);
        allKeys(after, before).forEach(path -> changes.compare(path, before.get(path), after.get(path)));
        return List.copyOf(changes.result);
    }

    private static Map<String, Proxy> byName(Desired desired) {
        Map<String, Proxy> proxies = new LinkedHashMap<>();
        desired.proxies().forEach(proxy -> proxies.putIfAbsent(proxy.name(), proxy));
        return proxies;
    }

    /** To save memory, builds a {@link ConfigTree} only for changed proxies, one proxy at a time. */
    private void compareProxies(Map<String, Proxy> before, Map<String, Proxy> after) {
        for (String name : allKeys(after, before)) {
            Proxy old = before.get(name);
            Proxy current = after.get(name);
            if (!Objects.equals(old, current)) {
                compare(
                        "proxies[" + name + "]",
                        old == null ? null : ConfigTree.of(old),
                        current == null ? null : ConfigTree.of(current));
            }
        }
    }

    private void compare(String path, @Nullable Object before, @Nullable Object after) {
        if (before instanceof List<?> oldList
                && after instanceof List<?> newList
                && !path.endsWith(".steps")
                && areMaps(oldList)
                && areMaps(newList)) {
            compareItems(path, oldList, newList);
        } else if (before instanceof Map<?, ?> old && after instanceof Map<?, ?> current) {
            for (String key : allKeys(current, old)) {
                compare(path + "." + key, old.get(key), current.get(key));
            }
        } else if (path.endsWith(".sni-routes") && (before == null || after == null)) {
            // When the whole :sni-routes list is added or removed, report one change per route.
            compare(path, before == null ? List.of() : before, after == null ? List.of() : after);
        } else if (!Objects.equals(before, after)) {
            // Report a single change. For API compatibility, this also applies when :source-routes is added or removed.
            boolean needsRestart =
                    RESTART_BY_PATH.getOrDefault(path, Restart.NO).isNeeded(before, after) && isInEffect(path);
            result.add(new Change(path, text(path, before), text(path, after), needsRestart));
        }
    }

    private void compareItems(String path, List<?> before, List<?> after) {
        Map<String, Object> old = indexByName(before, after);
        Map<String, Object> current = indexByName(after, before);
        for (String name : allKeys(current, old)) {
            compare(path + "[" + name + "]", old.get(name), current.get(name));
        }
    }

    static Set<String> allKeys(Map<?, ?> first, Map<?, ?> second) {
        Set<String> keys = new LinkedHashSet<>();
        first.keySet().forEach(key -> keys.add(String.valueOf(key)));
        second.keySet().forEach(key -> keys.add(String.valueOf(key)));
        return keys;
    }

    /** Whether the list holds maps. All items have the same type, so checking the first is enough. */
    private static boolean areMaps(List<?> list) {
        return list.isEmpty() || list.getFirst() instanceof Map<?, ?>;
    }

    /** Indexes routes or targets by name. For speed, skips items that are known to be the same in {@code other}. */
    private static Map<String, Object> indexByName(List<?> maps, List<?> other) {
        Map<String, Object> items = new LinkedHashMap<>();
        for (int i = 0; i < maps.size(); i++) {
            if (!MappedList.haveSameItem(maps, other, i)) {
                Map<?, ?> item = (Map<?, ?>) maps.get(i);
                items.putIfAbsent(name(item), item);
            }
        }
        return items;
    }

    static String name(Map<?, ?> item) {
        for (String key : List.of("source", "sni-hostname")) {
            if (item.get(key) instanceof String name) {
                return name;
            }
        }
        for (TargetSource.Kind kind : TargetSource.Kind.values()) {
            if (item.get(kind.key()) instanceof String location) {
                return new TargetSource(kind, location).text();
            }
        }
        String host = String.valueOf(item.containsKey("ip") ? item.get("ip") : item.get("host"));
        return (host.contains(":") ? "[" + host + "]" : host) + ":"
                + (item.containsKey("port") ? item.get("port") : "any");
    }

    private static Optional<String> text(String path, @Nullable Object value) {
        return Optional.ofNullable(value)
                .map(raw -> Secrets.PATHS.contains(path) ? "***" : ConfigText.line(maskArguments(path, raw)));
    }

    /** Masks the arguments of external commands, because changes are logged and shown to read-only API clients. */
    private static Object maskArguments(String path, Object value) {
        return switch (value) {
            case Map<?, ?> commands when path.equals(Secrets.COMMANDS) -> Secrets.withoutArguments(commands);
            case List<?> words when path.startsWith(Secrets.COMMANDS) -> Secrets.withoutArguments(words);
            default -> value;
        };
    }

    /** Returns false if the setting belongs to a disabled feature. */
    private boolean isInEffect(String path) {
        return (hasAdmin || !path.startsWith("settings.admin-api."))
                && (hasCluster || !path.startsWith("settings.cluster."));
    }
}
