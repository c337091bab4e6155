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
 * The allow and deny lists whose files have changed on this node.
 *
 * <p>The cluster's configuration stores a copy of each list. So a list's file is needed only on the node where the
 * operator edits it. On other nodes:
 * <ul>
 * <li>The file may be older than the stored copy. The file is then ignored.
 * <li>The file may be missing, for example on a rebuilt host. The stored copy stays in use, and the reload succeeds.
 * </ul>
 *
 * @param changed the new content, by file
 * @param ignored one warning for each file that is older than the stored copy. There is also a warning for a missing
 *     file, but only if the stored copy came from this node
 */
public record ListUpdate(Map<Path, Prefixes> changed, List<String> ignored) {

    /**
     * An update in which no file has changed. Applying it can still be useful: it copies the lists that this node uses
     * into the cluster's configuration, if they are missing there.
     */
    public static final ListUpdate NONE = new ListUpdate(Map.of(), List.of());

    /**
     * Reads the files of the allow and deny lists, and compares them with the lists in use.
     *
     * <p>A file is stale if another node loaded the list after the file's last change. A stale file is ignored, even if
     * it is invalid.
     *
     * @param text the cluster's running configuration, which records which node loaded each list, and when
     * @param directory the only directory from which files may be read
     * @param self the name of this node
     * @throws ConfigException if a file is unreadable or invalid, unless it is stale
     */
    static ListUpdate read(String text, Map<Path, Prefixes> active, Optional<Path> directory, String self) {
        Map<Path, StoredList> stored = StoredList.in(text, "");
        Map<Path, Prefixes> changed = new TreeMap<>();
        List<String> ignored = new ArrayList<>();
        List<ConfigError> errors = new ArrayList<>();
        active.forEach((file, present) -> {
            Optional<StoredList> foreign = Optional.ofNullable(stored.get(file))
                    .filter(list -> !list.node().equals(self));
            if (!SharedText.mayRead(file.toString(), directory)) {
                return;
            }
            if (stored.containsKey(file) && Files.notExists(file)) {
                if (foreign.isEmpty()) {
                    ignored.add(file + " does not exist, so the stored list stays active");
                }
                return;
            }
            boolean isStale =
                    foreign.filter(list -> isOlder(file, list.readAt())).isPresent();
            try {
                Prefixes read = PrefixFiles.read(file);
                if (read.equals(present)) {
                    return;
                }
                if (!isStale) {
                    changed.put(file, read);
                    return;
                }
            } catch (IllegalArgumentException invalid) {
                if (!isStale) {
                    errors.add(new ConfigError("", 0, String.valueOf(invalid.getMessage())));
                    return;
                }
            }
            ignored.add(file + " is not used, because " + foreign.orElseThrow().node()
                    + " has loaded a newer one: to use this file, touch it and reload");
        });
        if (!errors.isEmpty()) {
            throw new ConfigException("", errors);
        }
        return new ListUpdate(changed, ignored);
    }

    /** Whether the file was last changed before {@code time}. Uses ctime, as copying tools may preserve the mtime. */
    private static boolean isOlder(Path file, long time) {
        try {
            return ((FileTime) Files.getAttribute(file, "unix:ctime")).toMillis() < time;
        } catch (IOException unreadable) {
            return false; // the caller reports the error when it reads the file
        }
    }

    /** Describes this update in one line, for {@code weir history}. */
    String summary() {
        if (changed.isEmpty()) {
            return "the lists in force are stored";
        }
        return changed.entrySet().stream()
                .map(list -> list.getKey() + " has "
                        + Plural.of(list.getValue().all().size(), "prefix", "prefixes"))
                .collect(Collectors.joining(", "));
    }
}
