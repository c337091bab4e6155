// SPDX-License-Identifier: Apache-2.0
package io.weir.node.reload;

import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.StoredList;
import io.weir.config.keys.PrefixFiles;
import io.weir.model.Prefixes;
import io.weir.model.Settings;
import io.weir.node.peers.StoredClientLists;
import io.weir.node.peers.StoredRevisions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * The configuration file as read at startup. If an access list file is unusable, Weir uses the last good copy and adds
 * a warning.
 */
public record NodeFile(ConfigFile content, List<String> listWarnings) {

    /**
     * Reads the configuration file and its access list files. If the node uses a stored configuration revision, it does
     * not need the list files, so errors in them are ignored.
     *
     * @throws ConfigException with all errors in the file
     */
    public static ConfigFile read(Path file) {
        try {
            return ConfigFile.read(file);
        } catch (ConfigException e) {
            return withoutLists(file)
                    .filter(parsed -> parsed.desired().settings().revisions()
                            && StoredRevisions.exist(parsed.desired().settings().pinPath()))
                    .orElseThrow(() -> e);
        }
    }

    private static Optional<ConfigFile> withoutLists(Path file) {
        try {
            return Optional.of(file)
                    .filter(Files::isRegularFile)
                    .map(_ -> PrefixFiles.withoutReading(() -> ConfigFile.read(file)));
        } catch (ConfigException e) {
            return Optional.empty();
        }
    }

    public static NodeFile atStart(Path file) {
        return atStart(file, StoredClientLists::of);
    }

    /** Reads the file at startup. If an allow or deny list is invalid or empty, uses a backup from {@code backups}. */
    static NodeFile atStart(Path file, Function<Path, StoredClientLists> backups) {
        ConfigFile parsed;
        try {
            parsed = read(file);
            if (parsed.desired().settings().revisions()
                    || !Files.isRegularFile(file)
                    || StoredList.usedBy(parsed.desired()).values().stream()
                            .noneMatch(list -> list.all().isEmpty())) {
                return new NodeFile(parsed, List.of());
            }
        } catch (ConfigException e) {
            parsed = withoutLists(file).orElseThrow(() -> e);
        }
        Settings settings = parsed.desired().settings();
        Map<Path, Prefixes> saved = backups.apply(settings.pinPath()).read();
        List<String> warnings = new ArrayList<>();
        return new NodeFile(
                PrefixFiles.withSource(list -> readList(list, saved, warnings), () -> ConfigFile.read(file)), warnings);
    }

    private static Prefixes readList(Path file, Map<Path, Prefixes> saved, List<String> warnings) {
        Prefixes before = saved.get(file);
        if (before == null) {
            return PrefixFiles.read(file);
        }
        String problem;
        try {
            Prefixes parsed = PrefixFiles.read(file);
            if (!parsed.all().isEmpty() || before.all().isEmpty()) {
                return parsed;
            }
            problem = file + " is empty";
        } catch (IllegalArgumentException e) {
            problem = String.valueOf(e.getMessage());
        }
        warnings.add(problem + "; the previous list is used at startup, until a reload reads the file");
        return before;
    }
}
