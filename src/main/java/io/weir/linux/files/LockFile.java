package io.weir.linux.files;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** A file lock that keeps other Weir processes out, including older versions that use the {@code legacy} file. */
public final class LockFile {

    private static final int MAX_READS = 5;

    private final Path file;
    private final Path legacy;

    /** These channels stay open, because closing any descriptor of a file releases all our locks on that file. */
    private final Map<Path, FileChannel> channels = new HashMap<>();

    public LockFile(Path file, Path legacy) {
        this.file = file;
        this.legacy = legacy;
    }

    public record HeldLock(FileLock lock, FileLock legacyLock) implements AutoCloseable {

        @Override
        public void close() throws IOException {
            legacyLock.release();
            lock.release();
        }
    }

    /**
     * Tries to lock one byte of the file. Returns empty if another process holds the lock.
     *
     * @throws OverlappingFileLockException if this process already holds the lock
     */
    public Optional<HeldLock> tryLock(long position) throws IOException {
        FileChannel legacyFile = channel(legacy); // open before locking, so that a failed open leaks no lock
        FileLock lock = channel(file).tryLock(position, 1, false);
        if (lock == null) {
            return Optional.empty();
        }
        // Older Weir versions lock the legacy file exclusively, so a shared lock keeps them out. Unlike an exclusive
        // lock, it cannot be blocked by an unprivileged user's read lock.
        FileLock shared = legacyFile.tryLock(position, 1, true);
        if (shared == null) {
            lock.release();
            return Optional.empty();
        }
        return Optional.of(new HeldLock(lock, shared));
    }

    public HeldLock lock() throws IOException {
        FileChannel legacyFile = channel(legacy); // open before locking, so that a failed open leaks no lock
        return new HeldLock(channel(file).lock(0, 1, false), legacyFile.lock(0, 1, true));
    }

    private synchronized FileChannel channel(Path path) throws IOException {
        if (channels.containsKey(path)) {
            return channels.get(path);
        }
        Optional<Entry> before = Entry.of(SafePath.resolve(path));
        if (before.isPresent()) {
            SafePath.requireOwner(before.get(), Trust.CURRENT); // an untrusted owner could lock the file
        }
        OwnFiles.Opened created = OwnFiles.open(path, OwnFiles.FOR_OWNER);
        if (before.filter(entry -> (entry.mode() & 077) != 0).isPresent()) {
            Files.setPosixFilePermissions(created.file(), PosixFilePermissions.fromString(OwnFiles.FOR_OWNER));
        }
        channels.put(path, created.channel());
        return created.channel();
    }

    public Optional<Long> holder(long position) throws IOException {
        Optional<Long> holder = holder(file, position);
        return holder.isPresent() ? holder : holder(legacy, position);
    }

    private static Optional<Long> holder(Path path, long position) throws IOException {
        if (!Files.exists(path)) {
            return Optional.empty();
        }
        String inode = ":" + Files.getAttribute(path, "unix:ino");
        Optional<Long> holder = Optional.empty();
        // Retry, because reading /proc/locks can skip a line if another lock is released between two reads.
        for (int attempt = 0; attempt <= MAX_READS && holder.isEmpty(); attempt++) {
            try (Stream<String> locks = Files.lines(Path.of("/proc/locks"))) { // the file can be huge
                holder = holder(locks, inode, position);
            }
        }
        return holder;
    }

    /**
     * Finds the pid of the lock's holder in /proc/locks. Ignores untrusted users' processes, because they could pose as
     * the holder.
     */
    private static Optional<Long> holder(Stream<String> locks, String inode, long position) {
        // Example line: "1: POSIX ADVISORY WRITE 4711 00:1a:123 99 99". The last four fields are the pid, device:inode,
        // first byte and last byte.
        return locks.map(line -> line.trim().split(" +"))
                .filter(fields -> fields.length == 8
                        && fields[3].equals("WRITE")
                        && fields[5].endsWith(inode)
                        && fields[6].equals(String.valueOf(position)))
                .map(fields -> Long.valueOf(fields[4]))
                // Locks are matched by inode number, which is unique only within one file system. Ignore untrusted
                // users, who could fake a match by locking a file on another file system.
                .filter(Trust::isTrustedProcess)
                .findFirst();
    }
}
