// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Helpers that import a foreign configuration and parse the result with Weir's real parser. */
public final class Imports {

    static final Path SAMPLES =
            Path.of(System.getProperty("weir.root", "."), "src/test/resources/io/weir/config/importer");
    static final Map<String, String> ENVIRONMENT = Map.of("PORT", "5432", "OPTIONS", "check backup");

    private Imports() {}

    static Import of(Path file) throws Import.UnreadableException {
        return Import.of(
                file,
                Optional.empty(),
                new Import.Host(
                        "lb-1.example.com", name -> Optional.ofNullable(ENVIRONMENT.get(name)), Imports::errors));
    }

    static Import of(Path directory, String text) throws IOException, Import.UnreadableException {
        return of(Files.writeString(directory.resolve("in"), text));
    }

    /** Returns the errors that {@code weir check} would report for a configuration, keyed by line number. */
    public static Map<Integer, String> errors(String text) {
        try {
            ConfigFile.parse(text, "");
            return Map.of();
        } catch (ConfigException e) {
            return e.errors().stream()
                    .collect(Collectors.toMap(ConfigError::line, ConfigError::message, (first, _) -> first));
        }
    }

    static Desired desired(Import imported) {
        return ConfigFile.parse(imported.configuration(Map.of()), "imported");
    }

    /** Returns the generated Weir configuration as a single line without comments. */
    static String singleLine(Import imported) {
        return imported.configuration(Map.of())
                .replaceAll("(?m)(?<=^|[ \\[]);; .*|; These.*", "")
                .replaceAll("\\s+", " ");
    }

    static List<Path> samples() throws IOException {
        try (Stream<Path> files = Files.list(SAMPLES)) {
            return files.sorted().toList();
        }
    }
}
