package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Reports changes of directory entries (inotify(7)): an entry was created, removed or replaced, or a file was written
 * and closed. Unlike {@code java.nio}'s watch service, it does not report a file that is still being written. Only one
 * thread may call {@link #await}, but any thread may call {@link #close}.
 */
public final class FileChanges implements AutoCloseable {

    private static final int IN_CLOEXEC = 0x80000;
    private static final int MODIFY = 0x2;
    private static final int CLOSE_WRITE = 0x8;
    private static final int MOVED_FROM = 0x40;
    private static final int MOVED_TO = 0x80;
    private static final int CREATE = 0x100;
    private static final int DELETE = 0x200;
    private static final int DELETE_SELF = 0x400;
    private static final int MOVE_SELF = 0x800;
    private static final int OVERFLOW = 0x4000;
    private static final int WATCH_REMOVED = 0x8000;
    private static final int ONLY_DIRECTORIES = 0x1000000;
    private static final int MASK =
            CLOSE_WRITE | MOVED_FROM | MOVED_TO | CREATE | DELETE | DELETE_SELF | MOVE_SELF | ONLY_DIRECTORIES;

    private static final int RENAMED = MOVED_FROM | MOVED_TO | CREATE | DELETE;

    private static final int EVENT_HEADER_BYTES = 16;

    private static final int BUFFER_BYTES = 16 << 10;

    private static final NativeFunction INIT = NativeFunction.libc("inotify_init1", JAVA_INT, JAVA_INT);
    private static final NativeFunction ADD =
            NativeFunction.libc("inotify_add_watch", JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction REMOVE = NativeFunction.libc("inotify_rm_watch", JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction READ = NativeFunction.libc("read", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG);

    private final Descriptor queue = new Descriptor((int) INIT.checkErrno("watching files", IN_CLOEXEC));
    private final InterruptiblePoll poll = new InterruptiblePoll(queue);
    private Map<Integer, Path> directories = new HashMap<>();
    private int fileWatch = -1;
    private boolean writing;

    /** An entry of a directory. An empty name stands for the directory itself. */
    public record DirectoryEntry(Path directory, String name) {}

    /**
     * Sets the directories to watch. Missing directories are skipped; to see one appear, watch its parent too. Call
     * this method and {@link #await} from the same thread.
     *
     * @param file if a process is writing to this file, {@link #await} waits until the process closes it
     */
    public void watch(Set<Path> wanted, Path file) {
        Map<Integer, Path> watched = new HashMap<>();
        for (Path directory : wanted) {
            int watch = add(directory, MASK);
            if (watch >= 0) {
                watched.put(watch, directory);
            }
        }
        directories.keySet().removeAll(watched.keySet());
        directories.keySet().forEach(this::remove);
        directories = watched;
        int previous = fileWatch;
        fileWatch = add(file, MODIFY | CLOSE_WRITE);
        if (previous != fileWatch) {
            writing = false;
            remove(previous);
        }
    }

    /** Returns the watch descriptor, or a negative number if the path does not exist. */
    private int add(Path path, int mask) {
        return (int) ADD.callErrno(queue.number(), path.toString(), mask);
    }

    private void remove(int watch) {
        if (watch >= 0) {
            REMOVE.callErrno(queue.number(), watch); // may fail: the kernel removes the watch of a deleted path
        }
    }

    /**
     * Waits until something has changed and no write to the watched file is in progress.
     *
     * @param isRetry true to skip the wait for a change, and wait only for a write to finish
     * @return the changed directory entries; empty after {@link #close}
     */
    public Optional<Set<DirectoryEntry>> await(boolean isRetry) {
        Set<DirectoryEntry> entries = new HashSet<>();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(BUFFER_BYTES, 8);
            while ((entries.isEmpty() && !isRetry) || writing || poll.hasInput()) {
                if (!poll.awaitInput(-1)) {
                    return Optional.empty();
                }
                long bytes = READ.callErrno(queue.number(), buffer, buffer.byteSize());
                if (bytes > 0) {
                    addEntries(buffer.asSlice(0, bytes), entries);
                }
            }
        }
        return Optional.of(entries);
    }

    /** Whether more events are queued. If so, a file may have changed while the caller was reading it. */
    public boolean hasMore() {
        return poll.hasInput();
    }

    private void addEntries(MemorySegment events, Set<DirectoryEntry> entries) {
        for (long offset = 0; offset + EVENT_HEADER_BYTES <= events.byteSize(); ) {
            int watch = events.get(JAVA_INT_UNALIGNED, offset);
            int mask = events.get(JAVA_INT_UNALIGNED, offset + 4);
            int length = events.get(JAVA_INT_UNALIGNED, offset + 12);
            String name = length == 0
                    ? ""
                    : events.asSlice(offset + EVENT_HEADER_BYTES, length).getString(0);
            if ((mask & OVERFLOW) != 0) { // events were lost, so report every directory as changed
                directories.values().forEach(directory -> entries.add(new DirectoryEntry(directory, "")));
            } else if (watch == fileWatch) {
                writing = (mask & MODIFY) != 0;
            } else {
                addEntry(watch, mask, name, entries);
            }
            offset += EVENT_HEADER_BYTES + length;
        }
    }

    private void addEntry(int watch, int mask, String name, Set<DirectoryEntry> entries) {
        Path directory = directories.get(watch);
        // Ignore the creation of a regular file, because the file is complete only when its writer closes it.
        if (directory != null
                && ((mask & CREATE) == 0 || !Files.isRegularFile(directory.resolve(name), LinkOption.NOFOLLOW_LINKS))) {
            entries.add(new DirectoryEntry(directory, name));
        }
        if ((mask & RENAMED) != 0) {
            // A rename may have replaced the file that was being written. Do not wait for that write to finish.
            writing = false;
        }
        if ((mask & WATCH_REMOVED) != 0) {
            directories.remove(watch);
        }
    }

    @Override
    public void close() {
        poll.cancel();
    }

    /** Closes the file descriptors. The thread that calls {@link #await} must call this when it is done. */
    public void release() {
        poll.release();
    }
}
