package io.weir.node.host;

import io.weir.dataplane.attach.Detach;
import io.weir.linux.bpf.Pins;
import io.weir.linux.files.LockFile;
import io.weir.linux.files.OwnFiles;
import io.weir.model.Hashes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The lock that lets only one process write to a pinned data path. Files in a BPF file system cannot be locked, so the
 * process locks one byte of a file under /run instead. Each pin path has its own byte.
 *
 * @param isAdopted whether a data path was already pinned when the lock was acquired
 */
public record PinLock(Path path, LockFile.HeldLock lock, boolean isAdopted) implements AutoCloseable {

    private static final LockFile FILE =
            new LockFile(OwnFiles.RUN_DIR.resolve("pins.lock"), OwnFiles.RUN_DIR.resolve("lock"));

    /** @throws IllegalStateException if this or another process holds the lock, or the lock file cannot be used */
    public static PinLock acquire(Path pinPath) {
        requireTrustedOwner(pinPath);
        long position = pathHash(pinPath);
        try {
            OwnFiles.restrictAll(OwnFiles.RUN_DIR);
            Optional<LockFile.HeldLock> lock = FILE.tryLock(position);
            if (lock.isEmpty()) {
                String holder = FILE.holder(position)
                        .map(pid -> " (process " + pid + ")")
                        .orElse("");
                throw new IllegalStateException("another weir runs on " + pinPath + holder + ": stop it first");
            }
            return new PinLock(pinPath, lock.get(), !isEmpty(pinPath));
        } catch (OverlappingFileLockException e) {
            throw new IllegalStateException(
                    "a load balancer of this process runs on " + pinPath + ": close it first", e);
        } catch (AccessDeniedException e) {
            String advice = "run it as root, or make this user the owner of the directory (chown -R USER "
                    + OwnFiles.RUN_DIR + ")";
            throw new IllegalStateException("cannot write " + e.getMessage() + ": " + advice, e);
        } catch (IOException e) {
            throw new IllegalStateException(
                    "cannot lock " + pinPath + ": " + e.getMessage() + "; weir needs to write to " + OwnFiles.RUN_DIR,
                    e);
        }
    }

    /**
     * Rejects a pin path that an untrusted user owns. Any user can create a symlink in a BPF file system, and so could
     * redirect Weir. Therefore, call this before following symlinks in the path.
     */
    private static void requireTrustedOwner(Path pinPath) {
        try {
            OwnFiles.restrict(pinPath);
            OwnFiles.requireSafe(pinPath);
        } catch (AccessDeniedException e) {
            String advice = "run it as root, or give this user access (chmod go+x " + pinPath.getParent() + ")";
            throw new IllegalStateException("this user cannot reach the pin path " + pinPath + ": " + advice, e);
        } catch (IOException e) {
            throw new IllegalStateException("cannot use the pin path " + pinPath + ": " + e.getMessage(), e);
        }
    }

    public static Optional<Long> holderPid(Path pinPath) {
        try {
            return FILE.holder(pathHash(pinPath));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns a hash that identifies this pin path in locks and file names. */
    public static long pathHash(Path pinPath) {
        return Hashes.crc32(Pins.canonical(pinPath).toString());
    }

    /** Whether nothing is pinned at this path. The directory may still exist, as root can create it in advance. */
    public static boolean isEmpty(Path path) {
        if (!Files.isDirectory(path)) {
            return !Files.exists(path);
        }
        try (Stream<Path> pins = Files.list(path)) {
            return pins.findAny().isEmpty();
        } catch (IOException unreadable) {
            return false;
        }
    }

    public void release(boolean detach) {
        try {
            if (detach && Files.exists(path)) {
                Detach.everythingUnder(path);
            }
        } finally {
            close();
        }
    }

    @Override
    public void close() {
        try {
            lock.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
