package io.weir.config.edn;

import java.util.Set;
import java.util.stream.Collectors;

/** Values that must not appear in errors, logs and answers, because more people read those than the file. */
public final class Secrets {

    /** The settings whose values are secret. */
    public static final Set<String> PATHS = Set.of("settings.admin-api.api-key", "settings.hash-seed");

    private static final Set<String> KEYS = PATHS.stream()
            .map(path -> path.substring(path.lastIndexOf('.') + 1))
            .collect(Collectors.toUnmodifiableSet());

    private Secrets() {}

    static boolean isKey(String name) {
        return KEYS.contains(name);
    }
}
