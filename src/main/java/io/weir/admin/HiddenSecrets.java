package io.weir.admin;

import io.weir.config.ConfigTree;
import io.weir.config.edn.Secrets;
import io.weir.model.Desired;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** Hides secrets from admin API callers, and restores them in a configuration that a caller sends back. */
public final class HiddenSecrets {

    private static final String KEY = "api-key";
    private static final String KEY_FILE = "api-key-file";

    private HiddenSecrets() {}

    /** Returns the configuration for read-only API clients, without secrets and without command arguments. */
    public static Map<String, Object> hideForReaders(Desired desired) {
        var commands = Secrets.withoutArguments(desired.settings().commands());
        return hide(new Desired(desired.proxies(), desired.settings().withCommands(commands)));
    }

    public static Map<String, Object> hide(Desired desired) {
        Map<String, Object> tree = new LinkedHashMap<>(ConfigTree.of(desired));
        for (String path : Secrets.PATHS) {
            List<String> keys = List.of(path.split("\\."));
            tree.computeIfPresent(
                    keys.getFirst(), (_, child) -> editAt(child, keys.subList(1, keys.size()), Map::remove));
        }
        return tree;
    }

    /**
     * Copies missing secrets from the running configuration into {@code tree}, so that API clients need not resend
     * them. To delete a secret, a client must send null.
     */
    public static Object restore(Object tree, Desired running) {
        Map<String, Object> current = ConfigTree.of(running);
        return fillIn(tree, path -> find(current, List.of(path.split("\\."))));
    }

    /** Fills in the secrets that a configuration tree lacks. {@code secret} looks up a secret by its key path. */
    public static Object fillIn(Object tree, Function<String, Optional<Object>> secret) {
        Object result = tree;
        for (String path : Secrets.PATHS) {
            Optional<Object> value = secret.apply(path);
            if (value.isPresent()) {
                result = editAt(result, List.of(path.split("\\.")), (section, key) -> {
                    if (!key.equals(KEY) || !section.containsKey(KEY_FILE)) {
                        section.putIfAbsent(key, value.get());
                    }
                });
            }
        }
        return result;
    }

    /** Copies the tree, and applies an edit to the entry at the given path. */
    private static Object editAt(Object tree, List<String> path, BiConsumer<Map<Object, Object>, String> edit) {
        if (!(tree instanceof Map<?, ?> section)) {
            return tree;
        }
        Map<Object, Object> copy = new LinkedHashMap<>(section);
        if (path.size() == 1) {
            edit.accept(copy, path.getFirst());
        } else {
            copy.computeIfPresent(path.getFirst(), (_, child) -> editAt(child, path.subList(1, path.size()), edit));
        }
        return copy;
    }

    private static Optional<Object> find(Object tree, List<String> path) {
        Optional<Object> found = Optional.of(tree);
        for (String key : path) {
            found = found.filter(Map.class::isInstance).map(section -> ((Map<?, ?>) section).get(key));
        }
        return found.filter(String.class::isInstance);
    }
}
