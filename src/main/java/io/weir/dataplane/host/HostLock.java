package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.files.LockFile;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.util.function.Supplier;

/** A host-wide lock. A process holds it while it reads other {@link HostRecord} files and changes its own. */
final class HostLock {

    private static final LockFile FILE =
            new LockFile(OwnFiles.RUN.resolve("data-paths.lock"), OwnFiles.RUN.resolve("host.lock"));

    private HostLock() {}

    /** Runs the work while holding the lock. Not reentrant. */
    static synchronized <T> T holding(Supplier<T> work) {
        try (LockFile.Held _ = FILE.lock()) {
            return work.get();
        } catch (IOException failed) {
            throw new DataplaneException("cannot lock the data paths of this host: " + failed.getMessage(), 0, failed);
        }
    }
}
