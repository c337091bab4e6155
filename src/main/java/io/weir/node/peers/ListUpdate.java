// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.SharedText;
import io.weir.config.StoredList;
import io.weir.config.keys.PrefixFiles;
import io.weir.model.Plural;
import io.weir.model.Prefixes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The result of rereading the access list files.
 *
 * @param changed the new content of each changed file
 * @param warnings explanations of why files were ignored
 */
public record ListUpdate(Map<Path, Prefixes> changed, List<String> warnings) {

    public static final ListUpdate NONE = new ListUpdate(Map.of(), List.of());

    /**
     * Rereads the allow and deny lists, and returns the changes. Skips a file if a peer has loaded a newer version.
     *
     * @param text the running configuration
     * @param directory the directory from which lists may be read; files elsewhere are skipped
     * @param self this node's name
     * @throws ConfigException if a file is unreadable or invalid
     */
    static ListUpdate read(String text, Map<Path, Prefixes> active, Optional<Path> directory, String self) {
        Map<Path, StoredList> stored = StoredList.extract(text, "");
        Map<Path, Prefixes> changed = new TreeMap<>();
        List<String> warnings = new ArrayList<>();
        List<ConfigError> errors = new ArrayList<>();
        active.forEach((file, current) -> {
            if (!SharedText.mayRead(file.toString(), directory)) {
                return;
            }
            StoredList copy = stored.get(file);
            boolean isOwn = copy != null && copy.node().equals(self);
            if (copy != null && Files.notExists(file)) {
                if (isOwn) {
                    warnings.add(file + " does not exist, so the stored list stays active");
                }
            } else if (copy != null && !isOwn && isOlder(file, copy.readAt())) {
                if (!hasContent(file, current)) {
                    warnings.add(file + " is not used, because " + copy.node()
                            + " has loaded a newer one: to use this file, touch it and reload");
                }
            } else {
                try {
                    Prefixes read = PrefixFiles.read(file);
                    if (!read.equals(current)) {
                        changed.put(file, read);
                    }
                } catch (IllegalArgumentException e) {
                    errors.add(new ConfigError("", 0, String.valueOf(e.getMessage())));
                }
            }
        });
        if (!errors.isEmpty()) {
            throw new ConfigException("", errors);
        }
        return new ListUpdate(changed, warnings);
    }

    private static boolean hasContent(Path file, Prefixes list) {
        try {
            return PrefixFiles.read(file).equals(list);
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /**
     * Whether the file last changed before the given time. Uses ctime, because copying tools may preserve the mtime.
     */
    private static boolean isOlder(Path file, long time) {
        try {
            return ((FileTime) Files.getAttribute(file, "unix:ctime")).toMillis() < time;
        } catch (IOException unreadable) {
            return false; // the caller reports the error when it reads the file
        }
    }

    String summary() {
        if (changed.isEmpty()) {
            return "stored the active client lists";
        }
        return changed.entrySet().stream()
                .map(list -> list.getKey() + " has "
                        + Plural.of(list.getValue().all().size(), "prefix", "prefixes"))
                .collect(Collectors.joining(", "));
    }
}
