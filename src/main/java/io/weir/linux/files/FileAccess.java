package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What users of the host who are neither a file's owner nor in its group may do with it. For warnings about files that Weir reads
 * wherever they are; {@link SafePath} refuses.
 *
 * @param isReadable whether they can read it
 * @param changeable the file, or a folder above it, that they can change. In such a folder they can put another file in its place.
 */
public record FileAccess(boolean isReadable, Optional<Path> changeable) {

    /** A file that they cannot get at, or that does not exist. */
    public static final FileAccess NONE = new FileAccess(false, Optional.empty());

    public static FileAccess of(Path file) {
        try {
            Path real = file.toRealPath();
            Optional<Entry> found = Entry.of(real).filter(Entry::isFile); // a pipe is gone after the start
            if (found.isEmpty()) {
                return NONE;
            }
            List<Entry> folders = folders(real);
            boolean isReached = folders.stream().allMatch(Entry::othersEnter);
            return new FileAccess(
                    isReached && found.get().othersRead(),
                    replaceable(folders(file.toAbsolutePath().normalize())) // it can be a link
                            .or(() -> replaceable(folders))
                            .or(() -> Optional.of(real)
                                    .filter(_ -> isReached && found.get().othersWrite())));
        } catch (IOException | UnsupportedOperationException unknown) {
            return NONE;
        }
    }

    /** The uppermost folder in which they can put something else in the place of the file, or of a folder above it. */
    private static Optional<Path> replaceable(List<Entry> folders) {
        return folders.stream()
                .takeWhile(Entry::othersEnter)
                .filter(folder -> folder.othersWrite() && !folder.isSticky())
                .map(Entry::path)
                .findFirst();
    }

    /** From the root down. */
    private static List<Entry> folders(Path file) throws IOException {
        List<Entry> folders = new ArrayList<>();
        for (Path folder = file.getParent(); folder != null; folder = folder.getParent()) {
            Entry.of(folder.toRealPath()).ifPresent(folders::addFirst);
        }
        return folders;
    }
}
