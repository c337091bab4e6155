package io.weir.linux.files;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Creates, replaces, reads and removes files safely. Every method throws an {@link UntrustedFileException} if an
 * untrusted user could redirect the path to another file. Symlinks that a trusted user owns, such as /var/run, are
 * followed.
 */
public final class OwnFiles {

    /** The directory of runtime files, which a reboot clears. */
    public static final Path RUN_DIR = Path.of("/run/weir");

    public static final String FOR_ALL = "rw-r--r--";

    /** The permissions for files that contain client addresses. Operators grant read access through the group. */
    public static final String FOR_GROUP = "rw-r-----";

    public static final String FOR_OWNER = "rw-------";

    private static final Set<PosixFilePermission> DIRECTORY = PosixFilePermissions.fromString("rwxr-xr-x");

    private OwnFiles() {}

    public record Opened(FileChannel channel, Path file) {}

    /** Creates the file and its directories if necessary. An existing file keeps its permissions. */
    public static Opened open(Path path, String permissions) throws IOException {
        Path file = prepare(path);
        if (Files.exists(file, NOFOLLOW_LINKS)) {
            return new Opened(
                    FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE, NOFOLLOW_LINKS), file);
        }
        FileChannel created = createNew(file, PosixFilePermissions.fromString(permissions));
        assignToServiceUser(file);
        return new Opened(created, file);
    }

    private static FileChannel createNew(Path file, Set<PosixFilePermission> permissions) throws IOException {
        var options = Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.READ, StandardOpenOption.WRITE);
        return FileChannel.open(file, options, PosixFilePermissions.asFileAttribute(permissions));
    }

    /** Creates the parent directories, and returns the path with symlinks resolved. */
    public static Path prepare(Path path) throws IOException {
        Path directory = SafePath.resolve(path).getParent();
        if (directory != null) {
            directory(directory);
        }
        return SafePath.resolve(path);
    }

    private static Path directory(Path path) throws IOException {
        Path directory = SafePath.resolve(path);
        if (Files.isDirectory(directory)) {
            return directory;
        }
        if (directory.getParent() != null) {
            directory(directory.getParent());
        }
        try {
            // Set the permissions explicitly, so that a lax umask cannot make the directory writable by others.
            Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(DIRECTORY));
            overrideUmask(directory, DIRECTORY);
            assignToServiceUser(directory);
        } catch (FileAlreadyExistsException createdConcurrently) {
            // Another process created the directory first. SafePath.resolve checks its owner below.
        }
        return SafePath.resolve(directory);
    }

    /**
     * Sets a new file's or directory's permissions regardless of the umask, so that other users can read it. Applies
     * only under /run/weir.
     */
    private static void overrideUmask(Path created, Set<PosixFilePermission> permissions) throws IOException {
        if (created.startsWith(RUN_DIR)) {
            Files.setPosixFilePermissions(created, permissions);
        }
    }

    /**
     * Rotates a log file. The new, empty file has the same owner and group as the old file, and no wider permissions.
     *
     * @param file an existing file, as returned by {@link #open}
     * @param moveTo the new name of the old file; if empty, the old file is deleted
     */
    public static void rotate(Path file, Optional<Path> moveTo, String permissions) throws IOException {
        Set<PosixFilePermission> allowed = PosixFilePermissions.fromString(permissions);
        allowed.retainAll(Files.getPosixFilePermissions(file, NOFOLLOW_LINKS));
        Object group = Files.getAttribute(file, "unix:gid", NOFOLLOW_LINKS);
        Object user = Files.getAttribute(file, "unix:uid", NOFOLLOW_LINKS);
        if (moveTo.isPresent()) {
            Files.move(file, moveTo.get(), StandardCopyOption.REPLACE_EXISTING);
        } else {
            Files.delete(file);
        }
        Files.createFile(file, PosixFilePermissions.asFileAttribute(allowed));
        try {
            Files.setAttribute(file, "unix:gid", group, NOFOLLOW_LINKS);
            Files.setAttribute(file, "unix:uid", user, NOFOLLOW_LINKS);
        } catch (IOException notAllowed) {
            // We lack the permission to chown the new file, so it keeps its default ownership.
        }
    }

    static String text(List<String> lines) {
        return lines.stream().map(line -> line + "\n").collect(Collectors.joining());
    }

    /**
     * Atomically replaces a file or symlink. Outside /run/weir, a file's permissions are never widened: a 0600 file
     * stays 0600 even if the caller asks for 0644.
     */
    public static void replace(Path path, String text, String permissions) throws IOException {
        Path file = createParent(path);
        write(file.resolveSibling(file.getFileName() + ".new"), file, text, permissions);
    }

    /**
     * Atomically replaces a file by writing a temporary file and renaming it.
     *
     * @param temporary the temporary file. It must be on the same file system, in a directory where no other process
     *     would mistake it for a finished file
     */
    public static void replaceVia(Path temporary, Path path, List<String> lines, String permissions)
            throws IOException {
        write(createParent(temporary), createParent(path), text(lines), permissions);
    }

    /**
     * Replaces a file in a directory that another user owns. That user could redirect a write with a symlink, so the
     * new file is written outside the directory and then moved into it. The old file is kept as {@code oldName}.
     */
    public static void moveInto(Path directory, String name, String text, String oldName) throws IOException {
        Path foreign = createParent(directory);
        if (!Files.isDirectory(foreign, NOFOLLOW_LINKS)) {
            throw new FileSystemException(directory.toString(), null, "it is not a directory");
        }
        Path temporary = foreign.resolveSibling("." + name + ".new");
        Path file = foreign.resolve(name);
        writeNew(temporary, text, PosixFilePermissions.fromString(FOR_ALL));
        try {
            Files.setPosixFilePermissions(temporary, PosixFilePermissions.fromString(FOR_ALL));
            if (Files.exists(file, NOFOLLOW_LINKS)) {
                Files.createLink(foreign.resolve(oldName), file);
            }
            Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(temporary);
        }
    }

    private static void write(Path temporary, Path file, String text, String permissions) throws IOException {
        Set<PosixFilePermission> allowed = PosixFilePermissions.fromString(permissions);
        if (!file.startsWith(RUN_DIR) && Entry.of(file).filter(Entry::isFile).isPresent()) {
            allowed.retainAll(Files.getPosixFilePermissions(file, NOFOLLOW_LINKS));
        }
        writeNew(temporary, text, allowed);
        Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        if (!file.startsWith(RUN_DIR)) {
            syncParent(file);
        }
    }

    /** Makes the creation, renaming or removal of a file durable. */
    public static void syncParent(Path file) throws IOException {
        try (FileChannel directory = FileChannel.open(file.resolveSibling("."))) {
            directory.force(true);
        }
    }

    private static void writeNew(Path file, String text, Set<PosixFilePermission> permissions) throws IOException {
        Files.deleteIfExists(file); // a killed process may have left the file behind
        try (FileChannel channel = createNew(file, permissions)) {
            Channels.newOutputStream(channel).write(text.getBytes(StandardCharsets.UTF_8));
            if (!file.startsWith(RUN_DIR)) { // /run is cleared at boot, so its files need no fsync
                channel.force(true);
            }
        }
        overrideUmask(file, permissions);
        assignToServiceUser(file);
    }

    /** Atomically creates a file with the given text. If the file already exists, it is left unchanged. */
    public static void create(Path path, String text, String permissions) throws IOException {
        Path file = prepare(path);
        Path temporary = file.resolveSibling(
                file.getFileName() + "." + ProcessHandle.current().pid());
        writeNew(temporary, text, PosixFilePermissions.fromString(permissions));
        try {
            Files.createLink(file, temporary);
        } catch (FileAlreadyExistsException createdConcurrently) {
            // Another process created the file first. That file is complete, because creation is atomic.
        } catch (UnsupportedOperationException noLinks) {
            Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(temporary);
        }
    }

    /** Creates the parent directory. Returns the path with symlinks resolved, except in its last component. */
    private static Path createParent(Path path) throws IOException {
        Path absolute = path.toAbsolutePath();
        return directory(absolute.resolveSibling(".")).resolve(String.valueOf(absolute.getFileName()));
    }

    /**
     * Reads a file, after checking that no untrusted user could have written it.
     *
     * @throws NoSuchFileException if the file does not exist
     * @throws IOException if the file is untrusted, unreadable or larger than {@code maxBytes}
     */
    public static String read(Path path, int maxBytes) throws IOException {
        Path file = SafePath.resolve(path);
        Entry entry = Entry.of(file).orElseThrow(() -> new NoSuchFileException(path.toString()));
        if (!entry.isFile()) {
            throw new FileSystemException(path.toString(), null, "it is not a regular file");
        }
        SafePath.requireOwner(entry, Trust.CURRENT);
        if (entry.isWritableByUntrusted(Trust.CURRENT)) {
            throw new UntrustedFileException(
                    "other users may write to " + file + ", so weir does not trust it: remove it,"
                            + " or restrict its permissions (chmod go-w " + file + ")");
        }
        try (InputStream stream = Files.newInputStream(file, NOFOLLOW_LINKS)) {
            byte[] bytes = stream.readNBytes(maxBytes + 1);
            if (bytes.length > maxBytes) {
                throw new FileSystemException(path.toString(), null, "it is larger than any file that weir writes");
            }
            return new String(bytes, StandardCharsets.UTF_8);
        }
    }

    /** Throws {@link UntrustedFileException} if an untrusted user owns or could replace a component of the path. */
    public static void requireSafe(Path path) throws IOException {
        SafePath.resolve(path);
    }

    /** Like {@code mkdir -p} plus {@code chmod}. Skips the chmod if the directory is sticky or not ours. */
    public static void directory(Path path, String permissions) throws IOException {
        Path directory = directory(path);
        Set<PosixFilePermission> mode = PosixFilePermissions.fromString(permissions);
        Optional<Entry> own = Entry.of(directory).filter(entry -> isOwn(entry) && !entry.isSticky());
        if (own.isPresent() && !Files.getPosixFilePermissions(directory).equals(mode)) {
            Files.setPosixFilePermissions(directory, mode);
        }
    }

    /** Stops untrusted users from writing to a directory. Does nothing unless the current user owns the directory. */
    public static void restrict(Path path) throws IOException {
        revokeWriteAccess(Entry.of(resolveParent(path)).filter(entry -> entry.isDirectory() && !entry.isSticky()));
    }

    /** Recursively revokes write access for untrusted users. Only entries that this user owns are changed. */
    public static void restrictAll(Path directory) throws IOException {
        restrict(directory);
        if (Entry.of(resolveParent(directory)).filter(OwnFiles::isOwn).isEmpty()) {
            return;
        }
        // Untrusted users can no longer write to the directory, so they cannot swap its entries during this loop.
        try (Stream<Path> entries = Files.list(directory)) {
            for (Path child : entries.toList()) {
                Optional<Entry> entry = Entry.of(child);
                if (entry.filter(Entry::isDirectory).isPresent()) {
                    restrictAll(child);
                } else {
                    revokeWriteAccess(entry.filter(file -> file.isFile() && file.hardLinks() == 1));
                }
            }
        }
    }

    private static boolean isOwn(Entry entry) {
        return entry.user() == Trust.CURRENT.uid();
    }

    private static void revokeWriteAccess(Optional<Entry> entry) throws IOException {
        Optional<Entry> writable =
                entry.filter(OwnFiles::isOwn).filter(owned -> owned.isWritableByUntrusted(Trust.CURRENT));
        if (writable.isPresent()) {
            Files.setAttribute(
                    writable.get().path(), "unix:mode", writable.get().mode() & 0755, NOFOLLOW_LINKS);
        }
    }

    public static Path nearestExisting(Path path) {
        Path parent = path.toAbsolutePath().getParent();
        return parent == null || Files.exists(path) ? path : nearestExisting(parent);
    }

    /** Resolves symlinks in the part of the path that exists. Does not check who owns them. */
    public static Path realPath(Path path) {
        Path existing = nearestExisting(path);
        try {
            return existing.toRealPath().resolve(existing.relativize(path));
        } catch (IOException unreadable) {
            return path;
        }
    }

    public static void remove(Path path) throws IOException {
        Files.deleteIfExists(resolveParent(path));
    }

    private static Path resolveParent(Path path) throws IOException {
        Path absolute = path.toAbsolutePath();
        return SafePath.resolve(absolute.resolveSibling(".")).resolve(String.valueOf(absolute.getFileName()));
    }

    /**
     * Changes a new file's owner from root to the service user, so that the service can use the file. This applies only
     * in directories that the service user owns.
     */
    private static void assignToServiceUser(Path created) throws IOException {
        Path directory = created.getParent();
        if (Trust.CURRENT.uid() != 0 || directory == null) {
            return;
        }
        int owner = Entry.of(directory).map(Entry::user).orElse(0);
        if (owner != 0 && Trust.isServiceUser(owner)) {
            Files.setAttribute(created, "unix:uid", owner, NOFOLLOW_LINKS);
        }
    }
}
