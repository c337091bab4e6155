package io.weir.linux.files;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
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
 * Creates, replaces, reads and removes files. Every method throws an {@link UntrustedFileException} where another user could steer
 * it. Links of trusted users are followed, as in /var/run, or where an operator has moved the logs.
 */
public final class OwnFiles {

    /** Where nodes leave files for other processes, until the host is started again. */
    public static final Path RUN = Path.of("/run/weir");

    /** For files that others may read. */
    public static final String FOR_ALL = "rw-r--r--";

    /** For files with addresses of clients: others read them when the operator has given them the group. */
    public static final String FOR_GROUP = "rw-r-----";

    public static final String FOR_OWNER = "rw-------";

    private static final Set<PosixFilePermission> DIRECTORY = PosixFilePermissions.fromString("rwxr-xr-x");

    private OwnFiles() {}

    /** An open file, and where it is. */
    public record Opened(FileChannel channel, Path file) {}

    /**
     * Opens a file for reading and writing. Creates it and its directories if necessary; an existing file keeps its permissions.
     */
    public static Opened open(Path path, String permissions) throws IOException {
        Path file = placeFor(path);
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            return new Opened(
                    FileChannel.open(
                            file, StandardOpenOption.READ, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS),
                    file);
        }
        FileChannel made = FileChannel.open(
                file,
                Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.READ, StandardOpenOption.WRITE),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(permissions)));
        hand(file);
        return new Opened(made, file);
    }

    /** The path without links, after its directories have been made. */
    public static Path placeFor(Path path) throws IOException {
        Path directory = SafePath.resolve(path).getParent();
        if (directory != null) {
            directory(directory);
        }
        return SafePath.resolve(path);
    }

    /** The directory without links, after it has been made. */
    private static Path directory(Path path) throws IOException {
        Path directory = SafePath.resolve(path);
        if (Files.isDirectory(directory)) {
            return directory;
        }
        if (directory.getParent() != null) {
            directory(directory.getParent());
        }
        try {
            // Whatever the umask, others may not write to it.
            Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(DIRECTORY));
            openToReaders(directory, DIRECTORY);
            hand(directory);
        } catch (FileAlreadyExistsException faster) {
            // Another process. The next line looks at its user.
        }
        return SafePath.resolve(directory);
    }

    /** Processes of other users read what is in {@link #RUN}, as keepalived's scripts, also if Weir has a narrow umask. */
    private static void openToReaders(Path made, Set<PosixFilePermission> permissions) throws IOException {
        if (made.startsWith(RUN)) {
            Files.setPosixFilePermissions(made, permissions);
        }
    }

    /**
     * Begins a log anew, for the same user and group as before and for nobody else.
     *
     * @param file an existing one, as {@link #open} has returned it
     * @param away the new name of the old file; without one it is removed
     */
    public static void renew(Path file, Optional<Path> away, String permissions) throws IOException {
        Set<PosixFilePermission> allowed = PosixFilePermissions.fromString(permissions);
        allowed.retainAll(Files.getPosixFilePermissions(file, LinkOption.NOFOLLOW_LINKS));
        Object group = Files.getAttribute(file, "unix:gid", LinkOption.NOFOLLOW_LINKS);
        Object user = Files.getAttribute(file, "unix:uid", LinkOption.NOFOLLOW_LINKS);
        if (away.isPresent()) {
            Files.move(file, away.get(), StandardCopyOption.REPLACE_EXISTING);
        } else {
            Files.delete(file);
        }
        Files.createFile(file, PosixFilePermissions.asFileAttribute(allowed));
        try {
            Files.setAttribute(file, "unix:gid", group, LinkOption.NOFOLLOW_LINKS);
            Files.setAttribute(file, "unix:uid", user, LinkOption.NOFOLLOW_LINKS);
        } catch (IOException notAllowed) {
            // Only root can give files away, and the members of a group can give it theirs.
        }
    }

    static String text(List<String> lines) {
        return lines.stream().map(line -> line + "\n").collect(Collectors.joining());
    }

    /** Replaces a file or a symlink atomically. Outside {@link #RUN}, stricter permissions of the old file are kept. */
    public static void replace(Path path, String text, String permissions) throws IOException {
        Path file = name(path);
        write(file.resolveSibling(file.getFileName() + ".new"), file, text, permissions);
    }

    /**
     * The same for a directory that other processes list: the unfinished file is in another one.
     *
     * @param unfinished on the same file system
     */
    public static void replaceBy(Path unfinished, Path path, List<String> lines, String permissions)
            throws IOException {
        write(name(unfinished), name(path), text(lines), permissions);
    }

    /**
     * Replaces a file in a directory of another user. The file is finished above that directory and only renamed into it, so that
     * user cannot steer anything.
     *
     * @param oldName under which the present file stays, if there is one
     */
    public static void moveInto(Path directory, String name, String text, String oldName) throws IOException {
        Path foreign = name(directory);
        if (!Files.isDirectory(foreign, LinkOption.NOFOLLOW_LINKS)) {
            throw new FileSystemException(directory.toString(), null, "it is no directory");
        }
        Path unfinished = foreign.resolveSibling("." + name + ".new");
        Path file = foreign.resolve(name);
        fill(unfinished, text, PosixFilePermissions.fromString(FOR_ALL));
        try {
            Files.setPosixFilePermissions(unfinished, PosixFilePermissions.fromString(FOR_ALL));
            if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
                Files.createLink(foreign.resolve(oldName), file);
            }
            Files.move(unfinished, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(unfinished);
        }
    }

    private static void write(Path unfinished, Path file, String text, String permissions) throws IOException {
        Set<PosixFilePermission> allowed = PosixFilePermissions.fromString(permissions);
        if (!file.startsWith(RUN) && Entry.of(file).filter(Entry::isFile).isPresent()) {
            allowed.retainAll(Files.getPosixFilePermissions(file, LinkOption.NOFOLLOW_LINKS));
        }
        fill(unfinished, text, allowed);
        Files.move(unfinished, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        if (!file.startsWith(RUN)) { // the new name is on the disk only when its directory is
            try (FileChannel directory = FileChannel.open(file.resolveSibling("."))) {
                directory.force(true);
            }
        }
    }

    /** Writes a file that is not in use yet. */
    private static void fill(Path file, String text, Set<PosixFilePermission> permissions) throws IOException {
        Files.deleteIfExists(file); // left by a process that was killed
        try (FileChannel channel = FileChannel.open(
                file,
                Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                PosixFilePermissions.asFileAttribute(permissions))) {
            ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
            while (bytes.hasRemaining()) {
                channel.write(bytes);
            }
            if (!file.startsWith(RUN)) { // which does not outlive a crash of the host
                channel.force(true);
            }
        }
        openToReaders(file, permissions);
        hand(file);
    }

    /** Creates a file with its text at once. If another process is faster, its file stays. */
    public static void create(Path path, String text, String permissions) throws IOException {
        Path file = placeFor(path);
        Path young = file.resolveSibling(
                file.getFileName() + "." + ProcessHandle.current().pid());
        fill(young, text, PosixFilePermissions.fromString(permissions));
        try {
            Files.createLink(file, young);
        } catch (FileAlreadyExistsException another) {
            // which is complete, too
        } catch (UnsupportedOperationException noLinks) {
            Files.move(young, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(young);
        }
    }

    /** The name itself, in a directory without links. A link of this name is not followed. */
    private static Path name(Path path) throws IOException {
        Path whole = path.toAbsolutePath();
        return directory(whole.resolveSibling(".")).resolve(String.valueOf(whole.getFileName()));
    }

    /**
     * Reads a file that only trusted users can have written.
     *
     * @throws NoSuchFileException if there is none
     * @throws IOException also if it has more bytes than any that Weir writes
     */
    public static String read(Path path, int maxBytes) throws IOException {
        Path file = SafePath.resolve(path);
        Entry entry = Entry.of(file).orElseThrow(() -> new NoSuchFileException(path.toString()));
        if (!entry.isFile()) {
            throw new FileSystemException(path.toString(), null, "it is no regular file");
        }
        SafePath.requireOwner(entry, Trust.OF_THIS_PROCESS);
        if (entry.isOpen(Trust.OF_THIS_PROCESS)) {
            throw new UntrustedFileException("other users may write to " + file
                    + ", so weir does not act on it: remove it," + " or forbid that (chmod go-w " + file + ")");
        }
        try (InputStream stream = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
            byte[] bytes = stream.readNBytes(maxBytes + 1);
            if (bytes.length > maxBytes) {
                throw new FileSystemException(path.toString(), null, "it is larger than any that weir writes");
            }
            return new String(bytes, StandardCharsets.UTF_8);
        }
    }

    /**
     * Checks a path that something else will use.
     *
     * @throws UntrustedFileException if another user has made or could replace anything on it
     */
    public static void require(Path path) throws IOException {
        SafePath.resolve(path);
    }

    /** Makes a directory with these permissions, or gives them to one that exists and is of this user. */
    public static void directory(Path path, String permissions) throws IOException {
        Path directory = directory(path);
        Set<PosixFilePermission> wanted = PosixFilePermissions.fromString(permissions);
        boolean isOurs = Entry.of(directory)
                .filter(entry -> entry.user() == Trust.OF_THIS_PROCESS.self() && !entry.isSticky())
                .isPresent();
        if (isOurs && !Files.getPosixFilePermissions(directory).equals(wanted)) {
            Files.setPosixFilePermissions(directory, wanted);
        }
    }

    /** Takes from others the right to write to a directory of this user, which a process without a umask has given them. */
    public static void close(Path path) throws IOException {
        narrow(Entry.of(existing(path)).filter(entry -> entry.isDirectory() && !entry.isSticky()));
    }

    /** The same for all that the directory holds of this user. */
    public static void closeAll(Path directory) throws IOException {
        close(directory);
        if (Entry.of(existing(directory)).filter(OwnFiles::isOwn).isEmpty()) {
            return;
        }
        try (Stream<Path> held = Files.list(directory)) { // which nobody else can exchange from here on
            for (Path each : held.toList()) {
                if (Files.isDirectory(each, LinkOption.NOFOLLOW_LINKS)) {
                    closeAll(each);
                } else {
                    narrow(Entry.of(each).filter(entry -> entry.isFile() && entry.names() == 1));
                }
            }
        }
    }

    private static boolean isOwn(Entry entry) {
        return entry.user() == Trust.OF_THIS_PROCESS.self();
    }

    private static void narrow(Optional<Entry> entry) throws IOException {
        Optional<Entry> open = entry.filter(OwnFiles::isOwn).filter(found -> found.isOpen(Trust.OF_THIS_PROCESS));
        if (open.isPresent()) {
            Files.setAttribute(open.get().path(), "unix:mode", open.get().mode() & 0755, LinkOption.NOFOLLOW_LINKS);
        }
    }

    /** Returns the path if it exists, otherwise its nearest ancestor that does. */
    public static Path nearestExisting(Path path) {
        Path parent = path.toAbsolutePath().getParent();
        return parent == null || Files.exists(path) ? path : nearestExisting(parent);
    }

    /** Removes a file or a link, if there is one. */
    public static void remove(Path path) throws IOException {
        Files.deleteIfExists(existing(path));
    }

    /** As {@link #name}, but makes no directory. */
    private static Path existing(Path path) throws IOException {
        Path whole = path.toAbsolutePath();
        return SafePath.resolve(whole.resolveSibling(".")).resolve(String.valueOf(whole.getFileName()));
    }

    /** What root makes in a directory of the service's user belongs to that user. */
    private static void hand(Path made) throws IOException {
        Path directory = made.getParent();
        if (Trust.OF_THIS_PROCESS.self() != 0 || directory == null) {
            return;
        }
        int owner = Entry.of(directory).map(Entry::user).orElse(0);
        if (owner != 0 && Trust.isServiceUser(owner)) {
            Files.setAttribute(made, "unix:uid", owner, LinkOption.NOFOLLOW_LINKS);
        }
    }
}
