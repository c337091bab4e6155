package io.weir.node.reload;

import io.weir.config.ConfigFile;
import io.weir.engine.Scheduler;
import io.weir.linux.FileChanges;
import io.weir.linux.FileChanges.DirectoryEntry;
import io.weir.linux.files.SafePath;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Watches the configuration file for changes to its content. It detects in-place writes, and the replacement of the
 * file, a symlink or a parent directory. Editors and orchestrators often save a file in several steps. Such a save is
 * reported only once, when the content is complete.
 */
public final class ConfigWatch implements AutoCloseable {

    private final Path file;
    private final Runnable onChange;
    private final FileChanges changes = new FileChanges();
    private final Scheduler scheduler = new Scheduler();

    // After start(), only the background task uses these fields.
    private Set<DirectoryEntry> pathEntries = Set.of();
    private Optional<ByteBuffer> lastContent = Optional.empty();
    private boolean mustReadAgain;

    /** @param onChange called after each change; must not block */
    public ConfigWatch(Path file, Runnable onChange) {
        this.file = file;
        this.onChange = onChange;
    }

    public ConfigWatch start() {
        watchPath();
        lastContent = content();
        scheduler.loop("watch", this::awaitChange);
        return this;
    }

    /** Watches every directory on the file's path. Starts over if a symlink on the path changed in the meantime. */
    private void watchPath() {
        do {
            pathEntries = resolvePath();
            changes.watch(pathEntries.stream().map(DirectoryEntry::directory).collect(Collectors.toSet()), file);
        } while (!resolvePath().equals(pathEntries));
    }

    /**
     * Lists the directories and symlinks that lead to the file. Changing any of them can replace the file, so all must
     * be watched.
     */
    private Set<DirectoryEntry> resolvePath() {
        Set<DirectoryEntry> entries = new HashSet<>();
        Path root = Path.of("/");
        Path directory = root;
        Deque<String> remaining =
                new ArrayDeque<>(List.of(file.toAbsolutePath().toString().split("/")));
        int links = 0;
        while (!remaining.isEmpty()) {
            String name = remaining.pop();
            Path child = directory.resolve(name);
            if (Set.of("", ".", "..").contains(name)) {
                directory = child.normalize();
                continue;
            }
            entries.add(new DirectoryEntry(directory, name));
            if (Files.isSymbolicLink(child) && links++ < SafePath.MAX_LINKS) {
                String target = linkTarget(child);
                directory = target.startsWith("/") ? root : directory;
                List.of(target.split("/")).reversed().forEach(remaining::push);
            } else if (Files.isDirectory(child)) {
                directory = child;
            } else {
                break; // reached the file itself, or an entry that does not exist
            }
        }
        return entries;
    }

    private static String linkTarget(Path link) {
        try {
            return Files.readSymbolicLink(link).toString();
        } catch (IOException justRemoved) {
            return "";
        }
    }

    private boolean affectsPath(DirectoryEntry entry) {
        return entry.name().isEmpty() || pathEntries.contains(entry);
    }

    private void awaitChange() {
        Optional<Set<DirectoryEntry>> entries = changes.await(mustReadAgain);
        if (entries.isPresent() && (mustReadAgain || entries.get().stream().anyMatch(this::affectsPath))) {
            watchPath();
            mustReadAgain = !checkContent();
        }
    }

    /** Calls {@code onChange} if the file has new content. Returns false if the file must be read again. */
    private boolean checkContent() {
        Optional<ByteBuffer> current = content();
        if (changes.hasMore()) {
            return false;
        }
        if (current.isPresent() && !current.equals(lastContent)) {
            lastContent = current;
            onChange.run();
        }
        return true;
    }

    /** Treats an empty file as missing, because a writer may have truncated it and not yet written the content. */
    private Optional<ByteBuffer> content() {
        try (InputStream stream = Files.newInputStream(file)) {
            // Read only one byte more than the size limit, because a longer file is refused anyway.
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
