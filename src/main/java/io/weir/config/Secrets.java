package io.weir.config;

import io.weir.model.Plural;
import java.util.Optional;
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

    /**
     * A string of printable characters without blanks.
     *
     * @param what the value, for errors, for example "an api-key"
     * @param shortest length
     */
    static Kind<String> text(String what, int shortest) {
        String allowed = what + " is a string of at least " + shortest + " characters without blanks";
        String pattern = "[\\x21-\\x7e]{" + shortest + ",4096}";
        Reader<String> reader = value -> {
            if (!(value.edn() instanceof Edn.Text text)) {
                return value.refuse("found no string; " + allowed);
            }
            return text.value().matches(pattern)
                    ? Optional.of(text.value())
                    : value.refuse(
                            "found a string of " + Plural.of(text.value().length(), "character") + "; " + allowed);
        };
        return Kind.of(
                reader, key -> key, () -> JsonSchema.type("string", "pattern", "^" + pattern + "$", "writeOnly", true));
    }
}
