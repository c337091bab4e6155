package io.weir.config;

import io.weir.config.keys.SettingsKeys;
import io.weir.config.schema.Key;
import io.weir.config.schema.Structure;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.model.TargetSource;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Protects the settings that name files on this host. Weir usually runs as root and writes, reads or removes these
 * files, so they can be set only in the configuration file, never through the admin API.
 */
public final class FilePaths {

    private static final Map<String, Path> DEFAULTS = of(Settings.DEFAULT);

    private FilePaths() {}

    /**
     * Checks that an admin API request does not add or change any file path or command. As an exception, it may reset a
     * path to its default. Returns an error message for each offending setting.
     */
    public static Map<String, String> forbiddenChanges(Desired running, Desired requested) {
        Map<String, Path> current = of(running.settings());
        Map<String, String> errors = new LinkedHashMap<>();
        of(requested.settings()).forEach((key, file) -> {
            if (!file.equals(current.get(key)) && !file.equals(DEFAULTS.get(key))) {
                errors.put(key, "names " + file + ", and " + onlyInFile("another file of this host"));
            }
        });
        Map<String, List<String>> commands = requested.settings().commands();
        if (!running.settings().commands().entrySet().containsAll(commands.entrySet())) {
            errors.put("settings.commands", onlyInFile("a program"));
        }
        // The address hook runs a command, so only the configuration file may set it.
        Optional<String> hook = requested.settings().addressHook();
        if (hook.isPresent() && !hook.equals(running.settings().addressHook())) {
            errors.put("settings.address-hook", onlyInFile("the address hook"));
        }
        return errors;
    }

    private static String onlyInFile(String subject) {
        return "only the configuration file may name " + subject + ": write it there and run 'weir reload'";
    }

    /** Returns an error if an API request names a new target file. Only files already in use are allowed. */
    public static Optional<String> newTargetFile(List<Proxy> running, Stream<Target> requested, Settings settings) {
        String advice = settings.revisions()
                ? ": add it with 'weir edit' or 'weir apply'"
                : ": write it there and run 'weir reload'";
        return TargetSource.files(requested)
                .distinct()
                .filter(file -> TargetSource.files(running.stream().flatMap(Proxy::targets))
                        .noneMatch(file::equals))
                .findFirst()
                .map(file ->
                        "only the configuration file may name the file " + file + advice + ", or send the targets");
    }

    /**
     * Returns all settings that are file paths. They are found by type, so future settings are included automatically.
     */
    static Map<String, Path> of(Settings settings) {
        Map<String, Path> paths = new LinkedHashMap<>();
        collect("settings", SettingsKeys.STRUCTURE, settings, paths);
        return paths;
    }

    private static <R> void collect(String keyPath, Structure<R> structure, R record, Map<String, Path> paths) {
        structure.keys().forEach(key -> collect(keyPath + "." + key.name(), key, record, paths));
    }

    private static <R, T> void collect(String keyPath, Key<R, T> key, R record, Map<String, Path> paths) {
        key.getter().apply(record).ifPresent(value -> {
            if (value instanceof Path file) {
                paths.put(keyPath, file);
            } else if (key.kind() instanceof Structure<T> nested) {
                collect(keyPath, nested, value, paths);
            }
        });
    }
}
