package io.weir.linux.files;

import java.io.IOException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/**
 * Follows a path from the root of the file system, and accepts only what trusted users have made and nobody else can replace.
 * What it returns stays as it is while it is used, because those who could change it are trusted.
 */
final class SafePath {

    private static final int MAX_LINKS = 40; // as the kernel

    private final Trust trust;
    private final Deque<Path> ahead = new ArrayDeque<>();
    private Path place;
    private boolean isShared;
    private int links;

    private SafePath(Path whole, Trust trust) {
        this.trust = trust;
        this.place = whole.getRoot();
        whole.forEach(ahead::add);
    }

    /**
     * The path without links. It need not exist. The file itself may belong to another user; who believes what it contains also
     * calls {@link #requireOwner}.
     *
     * @throws UntrustedFileException if another user made or could replace anything on it
     */
    static Path resolve(Path path) throws IOException {
        return resolve(path, Trust.OF_THIS_PROCESS);
    }

    static Path resolve(Path path, Trust trust) throws IOException {
        return new SafePath(path.toAbsolutePath(), trust).follow();
    }

    private Path follow() throws IOException {
        while (!ahead.isEmpty()) {
            Path name = ahead.pop();
            if (name.toString().equals("..")) {
                place = Optional.ofNullable(place.getParent()).orElse(place);
                isShared = true; // it may be
            } else if (!name.toString().isEmpty() && !name.toString().equals(".")) {
                Optional<Entry> entry = Entry.of(place.resolve(name));
                if (entry.isEmpty()) {
                    Path missing = place.resolve(name);
                    return ahead.stream().reduce(missing, Path::resolve).normalize();
                }
                enter(entry.get());
            }
        }
        return place;
    }

    private void enter(Entry entry) throws IOException {
        require(entry);
        if (!entry.isLink()) {
            place = entry.path();
            isShared = entry.isDirectory() && entry.isOpen(trust);
            return;
        }
        if (++links > MAX_LINKS) {
            throw new FileSystemLoopException(entry.path().toString());
        }
        Path target = Files.readSymbolicLink(entry.path());
        if (target.isAbsolute()) {
            place = target.getRoot();
        }
        for (int i = target.getNameCount() - 1; i >= 0; i--) {
            ahead.push(target.getName(i));
        }
    }

    /** Checks that a trusted user has something, and so decides what it contains or where it leads. */
    static void requireOwner(Entry entry, Trust trust) throws IOException {
        if (!trust.has(entry.user()) && (entry.isLink() || !Trust.isServiceUser(entry.user()))) {
            throw new UntrustedFileException(entry.path() + " belongs to the user " + entry.owner()
                    + ", who could lead weir to other files by it: remove it or give it to root (chown -h root "
                    + entry.path() + "), or name another place");
        }
    }

    private void require(Entry entry) throws IOException {
        // An operator can give a log to another user, as logrotate does: that opens no way to other files.
        if (!entry.isFile() || isShared) {
            requireOwner(entry, trust);
        }
        if (entry.isDirectory() && entry.isOpen(trust) && !entry.isSticky()) {
            throw new UntrustedFileException("other users may write to the directory " + entry.path()
                    + ", and could lead weir to other files by it: forbid that (chmod go-w " + entry.path()
                    + "), or name another place");
        }
        // Where the kernel lets users link to files of others, the name may be a stranger's and the file not.
        if (isShared && entry.isFile() && entry.names() > 1) {
            throw new UntrustedFileException(entry.path()
                    + " has another name elsewhere, and others may write to its directory: remove it, or name another"
                    + " place");
        }
    }
}
