package io.weir.config.edn;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Lists the settings whose values must never be shown, such as the API key. */
public final class Secrets {

    public static final Set<String> PATHS = Set.of("settings.admin-api.api-key", "settings.hash-seed");

    /** The path of the setting that lists external commands, whose arguments may contain passwords. */
    public static final String COMMANDS = "settings.commands";

    private Secrets() {}

    static boolean isKey(String name) {
        return PATHS.stream().anyMatch(path -> name.equals(path.substring(path.lastIndexOf('.') + 1)));
    }

    public static List<String> withoutArguments(List<?> argv) {
        String program = String.valueOf(argv.getFirst());
        return argv.size() == 1 ? List.of(program) : List.of(program, "***");
    }

    public static Map<String, List<String>> withoutArguments(Map<?, ?> commands) {
        Map<String, List<String>> masked = new LinkedHashMap<>();
        commands.forEach((name, argv) -> masked.put(String.valueOf(name), withoutArguments((List<?>) argv)));
        return masked;
    }
}
