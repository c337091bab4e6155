package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/**
 * Resolves a path one component at a time. Each component must belong to a trusted user, and no other user may be able
 * to replace it. This ensures that only trusted users can change what the path refers to.
 */
public final class SafePath {

    /** The kernel's limit on symlinks in one path. A path with more is treated as a loop. */
    public static final int MAX_LINKS = 40;

    private final Trust trust;
    private final Deque<Path> remaining = new ArrayDeque<>();
    private Path current;
    private boolean isShared;
    private int links;

    private SafePath(Path absolute, Trust trust) {
        this.trust = trust;
        this.current = absolute.getRoot();
        absolute.forEach(remaining::add);
    }

    /**
     * Like realpath(3), but throws if an untrusted user could redirect the path. The file need not exist. Before
     * trusting its content, call {@link #requireOwner}.
     */
    static Path resolve(Path path) throws IOException {
        return resolve(path, Trust.CURRENT);
    }

    static Path resolve(Path path, Trust trust) throws IOException {
        return new SafePath(path.toAbsolutePath(), trust).follow();
    }

    private Path follow() throws IOException {
        while (!remaining.isEmpty()) {
            Path name = remaining.pop();
            if (name.toString().equals("..")) {
                current = Optional.ofNullable(current.getParent()).orElse(current);
                isShared = true; // to be safe, assume that other users can write to the parent directory
            } else if (!name.toString().isEmpty() && !name.toString().equals(".")) {
                Path next = current.resolve(name);
                Optional<Entry> entry = Entry.of(next);
                if (entry.isEmpty()) {
                    return remaining.stream().reduce(next, Path::resolve).normalize();
                }
                enter(entry.get());
            }
        }
        return current;
    }

    private void enter(Entry entry) throws IOException {
        requireSafe(entry);
        if (!entry.isLink()) {
            current = entry.path();
            isShared = entry.isDirectory() && entry.isWritableByUntrusted(trust);
            return;
        }
        if (++links > MAX_LINKS) {
            throw new FileSystemLoopException(entry.path().toString());
        }
        Path target = Files.readSymbolicLink(entry.path());
        if (target.isAbsolute()) {
            current = target.getRoot();
        }
        for (int i = target.getNameCount() - 1; i >= 0; i--) {
            remaining.push(target.getName(i));
        }
    }

    /** Throws if the entry's owner is untrusted, because the owner can change the file or symlink. */
    static void requireOwner(Entry entry, Trust trust) throws IOException {
        if (!trust.hasUser(entry.user()) && (entry.isLink() || !Trust.isServiceUser(entry.user()))) {
            throw new UntrustedFileException(entry.path() + " belongs to the user " + entry.owner()
                    + ", who could use it to redirect weir to other files: remove it or give it to root (chown -h root "
                    + entry.path() + "), or choose another path");
        }
    }

    private void requireSafe(Entry entry) throws IOException {
        // Skip the owner check for a regular file in a trusted directory, because logrotate can change a log's owner.
        // In a shared directory, an untrusted user could have planted the file.
        if (!entry.isFile() || isShared) {
            requireOwner(entry, trust);
        }
        if (entry.isDirectory() && entry.isWritableByUntrusted(trust) && !entry.isSticky()) {
            throw new UntrustedFileException("other users may write to the directory " + entry.path()
                    + ", and could use it to redirect weir to other files: restrict its permissions (chmod go-w "
                    + entry.path()
                    + "), or choose another path");
        }
        // In a shared directory, an untrusted user could have created this entry as a hard link to another file.
        if (isShared && entry.isFile() && entry.hardLinks() > 1) {
            throw new UntrustedFileException(entry.path()
                    + " has another hard link, and others may write to its directory: remove it, or choose another"
                    + " path");
        }
    }
}
