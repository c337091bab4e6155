package io.weir.config;

import io.weir.model.Change;
import io.weir.model.Desired;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The differences between two configurations, one for each value, under the keys of the file. Proxies, routes and targets are
 * compared by name and not by position, so a new one at the front is one change, and another order is none.
 */
public final class Changes {

    private static final String ADMIN = "settings.admin-api";
    private static final String CLUSTER = "settings.cluster";

    /** Whether a change of a key needs a restart, by the key's path. */
    private static final Map<String, Restart> RESTARTS = restarts("settings", SettingsKeys.STRUCTURE);

    private final boolean hasAdmin;
    private final boolean hasCluster;
    private final List<Change> found = new ArrayList<>();

    private static Map<String, Restart> restarts(String path, Structure<?> structure) {
        Map<String, Restart> found = new HashMap<>();
        for (Key<?, ?> key : structure.keys()) {
            String place = Paths.key(path, key.name());
            found.put(place, key.restart());
            if (key.kind() instanceof Structure<?> below) {
                found.putAll(restarts(place, below));
            }
        }
        return found;
    }

    private Changes(boolean hasAdmin, boolean hasCluster) {
        this.hasAdmin = hasAdmin;
        this.hasCluster = hasCluster;
    }

    /** The changes, in the order of the later configuration. */
    public static List<Change> between(Desired before, Desired after) {
        Changes changes = new Changes(
                before.settings().control().adminApi().enabled()
                        || after.settings().control().adminApi().enabled(),
                before.settings().control().cluster().enabled()
                        || after.settings().control().cluster().enabled());
        changes.compare("", ConfigTree.of(before), ConfigTree.of(after));
        return List.copyOf(changes.found);
    }

    private void compare(String path, @Nullable Object before, @Nullable Object after) {
        if (Objects.equals(before, after)) {
            return;
        }
        if (before instanceof Map<?, ?> old && after instanceof Map<?, ?> young) {
            both(old, young).forEach(key -> compare(Paths.key(path, key), old.get(key), young.get(key)));
        } else if (path.endsWith(".sni-routes") && (before == null || after == null)) {
            // A change for each name, also of the first routes and the last: one line for all would be cut short. The
            // first and
            // the last source routes are one change, because callers of the API know them by that path.
            compare(path, before == null ? List.of() : before, after == null ? List.of() : after);
        } else if (named(before).isPresent() && named(after).isPresent()) {
            Map<String, Object> old = named(before).get();
            Map<String, Object> young = named(after).get();
            both(old, young).forEach(name -> compare(path + "[" + name + "]", old.get(name), young.get(name)));
        } else {
            boolean needsRestart =
                    runs(path) && RESTARTS.getOrDefault(path, Restart.NO).isNeeded(before, after);
            found.add(new Change(path, text(path, before), text(path, after), needsRestart));
        }
    }

    /** The keys of both maps, in the order of the later map. */
    private static Set<String> both(Map<?, ?> before, Map<?, ?> after) {
        Set<String> keys = new LinkedHashSet<>();
        after.keySet().forEach(key -> keys.add(String.valueOf(key)));
        before.keySet().forEach(key -> keys.add(String.valueOf(key)));
        return keys;
    }

    /** The proxies, routes or targets of a list, by name; empty for any other value. */
    private static Optional<Map<String, Object>> named(@Nullable Object value) {
        if (!(value instanceof List<?> list) || !list.stream().allMatch(item -> item instanceof Map<?, ?>)) {
            return Optional.empty();
        }
        return Optional.of(list.stream()
                .collect(Collectors.toMap(
                        item -> name((Map<?, ?>) item), item -> item, (one, other) -> one, LinkedHashMap::new)));
    }

    private static String name(Map<?, ?> item) {
        for (String key : List.of("name", "source", "sni-hostname")) {
            if (item.get(key) instanceof String name) {
                return name;
            }
        }
        String place = String.valueOf(item.containsKey("ip") ? item.get("ip") : item.get("host"));
        return (place.contains(":") ? "[" + place + "]" : place) + ":"
                + (item.containsKey("port") ? item.get("port") : "any");
    }

    private static Optional<String> text(String path, @Nullable Object value) {
        return Optional.ofNullable(value)
                .map(written -> Secrets.PATHS.contains(path) ? "***" : ConfigText.line(written));
    }

    /**
     * Whether the value has an effect in either configuration. Settings of a listener or cluster that is switched off in both
     * need no restart.
     */
    private boolean runs(String path) {
        return (hasAdmin || !path.startsWith(ADMIN + ".")) && (hasCluster || !path.startsWith(CLUSTER + "."));
    }
}
