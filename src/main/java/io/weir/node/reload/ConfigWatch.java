package io.weir.node.reload;

import io.weir.config.ConfigFile;
import io.weir.engine.Scheduler;
import io.weir.linux.FileChanges;
import io.weir.linux.FileChanges.DirectoryEntry;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;

/**
 * Reports when the content of the configuration file changes: the file is written and closed, replaced by a rename, or
 * reached through a link or directory that was replaced. Editors and orchestrators do this in several steps; the watch
 * reports one change, when the content is complete.
 */
public final class ConfigWatch implements AutoCloseable {

    private final Path file;
    private final Runnable changed;
    private final FileChanges changes = new FileChanges();
    private final Scheduler scheduler = new Scheduler();

    // Used only by the background task after start().
    private PathResolution path;
    private Optional<ByteBuffer> last = Optional.empty();
    private boolean mustReadAgain;

    /** @param changed is called after each change; must not block */
    public ConfigWatch(Path file, Runnable changed) {
        this.file = file;
        this.changed = changed;
        this.path = PathResolution.of(file);
    }

    /** Reports all changes from now on. */
    public ConfigWatch start() {
        watchPath();
        last = content();
        scheduler.loop("watch", this::awaitChange);
        return this;
    }

    /** Watches all directories on the path. Repeats this if the path changed in the meantime. */
    private void watchPath() {
        do {
            path = PathResolution.of(file);
            changes.watch(path.directories(), file);
        } while (!PathResolution.of(file).equals(path));
    }

    private void awaitChange() {
        Optional<Set<DirectoryEntry>> entries = changes.await(mustReadAgain);
        if (entries.isPresent() && (mustReadAgain || path.isAffectedBy(entries.get()))) {
            watchPath();
            mustReadAgain = !checkContent();
        }
    }

    /**
     * Reads the file and reports new content. A file that is missing for a moment during a rename is not a change; the
     * new file is reported.
     *
     * @return false if the file changed while it was read, so that it must be read again
     */
    private boolean checkContent() {
        Optional<ByteBuffer> now = content();
        if (changes.hasMore()) {
            return false;
        }
        if (now.isPresent() && !now.equals(last)) {
            last = now;
            changed.run();
        }
        return true;
    }

    /**
     * An empty file counts as missing: a writer truncates the file first, and this can be seen before the kernel
     * reports the write.
     */
    private Optional<ByteBuffer> content() {
        try (InputStream stream = Files.newInputStream(file)) {
            // A longer file is refused anyway, so the rest does not matter.
            return Optional.of(ByteBuffer.wrap(stream.readNBytes(ConfigFile.MAX_BYTES + 1)))
                    .filter(ByteBuffer::hasRemaining);
        } catch (IOException absent) {
            return Optional.empty();
        }
    }

    @Override
    public void close() {
        changes.close();
        scheduler.close();
        changes.release();
    }
}
