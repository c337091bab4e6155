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
 * @param changeable the path that lets other users change the file: the file itself, or a writable parent directory
 */
public record FileAccess(boolean isReadable, Optional<Path> changeable) {

    public static final FileAccess NONE = new FileAccess(false, Optional.empty());

    public static FileAccess of(Path file) {
        try {
            Path real = file.toRealPath();
            Entry entry = Entry.of(real).orElse(null);
            if (entry == null || !entry.isFile()) { // only regular files are checked, not pipes
                return NONE;
            }
            List<Entry> folders = folders(real);
            boolean isReached = folders.stream().allMatch(Entry::othersEnter);
            // Symlinks can make the given path differ from the real path, so check the parents of both.
            Path given = file.toAbsolutePath().normalize();
            Optional<Path> changeable = replaceable(folders(given))
                    .or(() -> replaceable(folders))
                    .or(() -> isReached && entry.othersWrite() ? Optional.of(real) : Optional.empty());
            return new FileAccess(isReached && entry.othersRead(), changeable);
        } catch (IOException | UnsupportedOperationException unknown) {
            return NONE;
        }
    }

    /** Walks down a path from the root, and returns the first directory whose entries other users can replace. */
    private static Optional<Path> replaceable(List<Entry> folders) {
        return folders.stream()
                .takeWhile(Entry::othersEnter)
                .filter(folder -> folder.othersWrite() && !folder.isSticky())
                .map(Entry::path)
                .findFirst();
    }

    /** The file's parent directories, starting at the root. */
    private static List<Entry> folders(Path file) throws IOException {
        List<Entry> folders = new ArrayList<>();
        for (Path folder = file.getParent(); folder != null; folder = folder.getParent()) {
            Entry.of(folder.toRealPath()).ifPresent(folders::addFirst);
        }
        return folders;
    }
}
