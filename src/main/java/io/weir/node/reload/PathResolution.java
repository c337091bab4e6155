package io.weir.node.reload;

import io.weir.linux.FileChanges.DirectoryEntry;
import io.weir.linux.files.SafePath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;

/**
 * The directory entries that the kernel reads to resolve a path (path_resolution(7)). As long as none of these entries
 * changes, the path leads to the same file.
 *
 * @param entries each entry's name and directory; the directory's path contains no symlinks
 */
public record PathResolution(Set<DirectoryEntry> entries) {

    static PathResolution of(Path file) {
        Set<DirectoryEntry> entries = new LinkedHashSet<>();
        Path root = Path.of("/");
        Path directory = root;
        Deque<String> remaining = new ArrayDeque<>(elements(file.toAbsolutePath()));
        int links = 0;
        while (!remaining.isEmpty()) {
            String next = remaining.pop();
            if (next.equals("..")) {
                Path up = directory.getParent();
                directory = up == null ? root : up;
                continue;
            }
            if (next.isEmpty() || next.equals(".")) {
                continue;
            }
            entries.add(new DirectoryEntry(directory, next));
            Path child = directory.resolve(next);
            if (Files.isSymbolicLink(child) && links++ < SafePath.MAX_LINKS) {
                Path target = target(child);
                directory = target.isAbsolute() ? root : directory;
                elements(target).reversed().forEach(remaining::push);
            } else if (Files.isDirectory(child)) {
                directory = child;
            } else {
                break; // reached the file itself, or an entry that does not exist
            }
        }
        return new PathResolution(entries);
    }

    private static List<String> elements(Path path) {
        return StreamSupport.stream(path.spliterator(), false)
                .map(Path::toString)
                .toList();
    }

    /** Returns the target of a symlink, or an empty path if the symlink has just been removed. */
    private static Path target(Path link) {
        try {
            return Files.readSymbolicLink(link);
        } catch (IOException gone) {
            return Path.of("");
        }
    }

    Set<Path> directories() {
        return entries.stream().map(DirectoryEntry::directory).collect(Collectors.toSet());
    }

    /** Whether the path may lead to another file after these changes. */
    boolean isAffectedBy(Set<DirectoryEntry> changed) {
        return changed.stream().anyMatch(entry -> entry.name().isEmpty() || entries.contains(entry));
    }
}
