package io.weir.linux.files;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Locks between processes, one for each byte of a file that only its owner can open. The kernel releases a lock when
 * its process ends.
 *
 * <p>Earlier versions take an exclusive lock on another file, which every user could open for reading. So this class
 * also takes a shared lock on that file. It excludes earlier versions, and other users cannot block it, because they
 * can take only shared locks.
 */
public final class LockFile {

    private static final int MAX_READS = 5;

    private final Path file;
    private final Path former;

    /**
     * The channels stay open: closing any descriptor of a file releases all of the process's locks on it (fcntl(2)).
     */
    private @Nullable FileChannel opened;

    private @Nullable FileChannel formerOpened;

    /** @param former the file that earlier versions lock */
    public LockFile(Path file, Path former) {
        this.file = file;
        this.former = former;
    }

    /** A lock that this process holds. */
    public record Held(FileLock lock, FileLock formerLock) implements AutoCloseable {

        @Override
        public void close() throws IOException {
            formerLock.release();
            lock.release();
        }
    }

    /**
     * Takes a lock.
     *
     * @return empty if another process has it
     * @throws OverlappingFileLockException if this process has it
     */
    public Optional<Held> tryLock(long position) throws IOException {
        FileChannel formerFile = formerFile(); // open it first, so that a failure leaves nothing locked
        FileLock lock = file().tryLock(position, 1, false);
        if (lock == null) {
            return Optional.empty();
        }
        FileLock shared = formerFile.tryLock(position, 1, true);
        if (shared == null) {
            lock.release();
            return Optional.empty();
        }
        return Optional.of(new Held(lock, shared));
    }

    /** Takes the lock on byte 0, and waits if another process holds it. */
    public Held lock() throws IOException {
        FileChannel formerFile = formerFile(); // open it first, so that a failure leaves nothing locked
        return new Held(file().lock(0, 1, false), formerFile.lock(0, 1, true));
    }

    private synchronized FileChannel file() throws IOException {
        if (opened == null) {
            opened = open(file);
        }
        return opened;
    }

    private synchronized FileChannel formerFile() throws IOException {
        if (formerOpened == null) {
            formerOpened = open(former);
        }
        return formerOpened;
    }

    private static FileChannel open(Path path) throws IOException {
        Optional<Entry> before = Entry.of(SafePath.resolve(path));
        if (before.isPresent()) {
            SafePath.requireOwner(before.get(), Trust.OF_THIS_PROCESS); // an untrusted owner could lock the file
        }
        OwnFiles.Opened made = OwnFiles.open(path, OwnFiles.FOR_OWNER);
        if (before.filter(entry -> (entry.mode() & 077) != 0).isPresent()) {
            Files.setPosixFilePermissions(made.file(), PosixFilePermissions.fromString(OwnFiles.FOR_OWNER));
        }
        return made.channel();
    }

    /** The id of the process that has a lock; empty if none has it. */
    public Optional<Long> holder(long position) throws IOException {
        Optional<Long> holder = holder(file, position);
        return holder.isPresent() ? holder : holder(former, position);
    }

    private static Optional<Long> holder(Path path, long position) throws IOException {
        if (!Files.exists(path)) {
            return Optional.empty();
        }
        String inode = ":" + Files.getAttribute(path, "unix:ino");
        Optional<Long> holder = Optional.empty();
        // A long list is read in pieces. A lock that is released between two reads can hide one that still exists.
        for (int again = 0; again <= MAX_READS && holder.isEmpty(); again++) {
            try (Stream<String> locks = Files.lines(Path.of("/proc/locks"))) { // any user can make it very long
                holder = holder(locks, inode, position);
            }
        }
        return holder;
    }

    /**
     * Finds the lock in the lines of /proc/locks (proc(5)), as in {@code 1: POSIX ADVISORY WRITE 4711 00:1a:123 99 99}: process, file
     * with its inode, first and last byte. Another file system may have a file with the same inode.
     */
    private static Optional<Long> holder(Stream<String> locks, String inode, long position) {
        return locks.map(line -> line.trim().split(" +"))
                .filter(words -> words.length == 8
                        && words[3].equals("WRITE")
                        && words[5].endsWith(inode)
                        && words[6].equals(String.valueOf(position)))
                .map(words -> Long.valueOf(words[4]))
                .filter(TrustedProcess::is)
                .findFirst();
    }
}
