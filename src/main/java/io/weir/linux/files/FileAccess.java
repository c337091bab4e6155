package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What other users (neither the owner nor the group) can do with a file. This is used only for warnings. Paths that
 * must be safe are checked by {@link SafePath} instead.
 *
 * @param writableVia the path that lets other users change the file: the file itself, or a writable parent directory
 */
public record FileAccess(boolean isReadable, Optional<Path> writableVia) {

    public static final FileAccess NONE = new FileAccess(false, Optional.empty());

    public static FileAccess of(Path file) {
        try {
            Path real = file.toRealPath();
            Entry entry = Entry.of(real).orElse(null);
            if (entry == null || !entry.isFile()) { // only regular files are checked, not pipes
                return NONE;
            }
            List<Entry> parents = parents(real);
            boolean reachable = parents.stream().allMatch(Entry::othersCanEnter);
            // Symlinks can make the given path differ from the real path, so check the parents of both.
            Path given = file.toAbsolutePath().normalize();
            Optional<Path> writableVia = replaceable(parents(given))
                    .or(() -> replaceable(parents))
                    .or(() -> reachable && entry.othersCanWrite() ? Optional.of(real) : Optional.empty());
            return new FileAccess(reachable && entry.othersCanRead(), writableVia);
        } catch (IOException | UnsupportedOperationException unknown) {
            return NONE;
        }
    }

    /** Finds a parent directory that other users can reach and modify. */
    private static Optional<Path> replaceable(List<Entry> parents) {
        return parents.stream()
                .takeWhile(Entry::othersCanEnter)
                .filter(parent -> parent.othersCanWrite() && !parent.isSticky())
                .map(Entry::path)
                .findFirst();
    }

    /** The file's parent directories, starting at the root. */
    private static List<Entry> parents(Path file) throws IOException {
        List<Entry> parents = new ArrayList<>();
        for (Path parent = file.getParent(); parent != null; parent = parent.getParent()) {
            Entry.of(parent.toRealPath()).ifPresent(parents::addFirst);
        }
        return parents;
    }
}
