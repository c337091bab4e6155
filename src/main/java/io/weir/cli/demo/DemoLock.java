package io.weir.cli.demo;

import io.weir.linux.files.LockFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.OverlappingFileLockException;
import java.util.Optional;

/** A lock that allows only one demo at a time, because all demos use the same namespaces and BPF pin paths. */
final class DemoLock implements AutoCloseable {

    private final LockFile.Held lock;

    private DemoLock(LockFile.Held lock) {
        this.lock = lock;
    }

    /**
     * Acquires the lock, which is released by {@link #close} or when the process ends. Throws {@link DemoFailure} if
     * another demo is running, or the lock file is unusable.
     */
    static DemoLock acquire(LockFile file) {
        try {
            Optional<LockFile.Held> lock = file.tryLock(0);
            if (lock.isPresent()) {
                return new DemoLock(lock.get());
            }
        } catch (OverlappingFileLockException here) {
            // Another demo in this process holds the lock. The exception below reports that.
        } catch (IOException e) {
            throw new DemoFailure("cannot lock out other demos: " + e.getMessage(), e);
        }
        throw new DemoFailure("another demo is running: wait until it ends");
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
