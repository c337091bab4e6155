// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.config.TargetFile;
import io.weir.node.discovery.WatchedSource.ReadResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;

/** Polls a file for changes. Unlike inotify, polling works with symlinks and network mounts. Not thread-safe. */
final class PolledFile {

    static final int MAX_UNSTABLE_POLLS = 25;

    final Path path;

    private Map<String, Object> attributesAtPoll = Map.of();

    private Map<String, Object> attributesAtRead = Map.of();

    private int unstablePolls;

    PolledFile(Path path) {
        this.path = path;
    }

    /**
     * Reads the file once it has changed and its writer seems to have finished. Blocks if the file system hangs.
     *
     * @param isUrgent true to read the file without waiting for the writer to finish
     * @param isDue true to read the file even if it has not changed
     */
    ReadResult poll(boolean isUrgent, boolean isDue, Supplier<Set<Integer>> knownPorts) {
        Map<String, Object> before = attributesAtPoll;
        attributesAtPoll = attributes();
        // Avoid reading a half-written file: wait until the file is unchanged between two polls.
        boolean isStable = isUrgent
                || attributesAtPoll.equals(before)
                // A file that keeps being replaced by atomic renames is always complete, so it can be read too.
                || !before.equals(attributesAtRead) && !isSameFile(before, attributesAtPoll);
        unstablePolls = isStable ? 0 : unstablePolls + 1;
        if (unstablePolls >= MAX_UNSTABLE_POLLS) {
            return new ReadResult.Failed(
                    path + " is being written continuously: write a temporary file, and rename it");
        }
        if (!isStable || !isDue && attributesAtPoll.equals(attributesAtRead)) {
            return new ReadResult.Skipped();
        }
        ReadResult result = read(knownPorts.get());
        Map<String, Object> after = attributes();
        if (isSameFile(attributesAtPoll, after) && !after.equals(attributesAtPoll)) {
            return new ReadResult.Skipped(); // the file was modified during the read
        }
        attributesAtRead = attributesAtPoll;
        return result;
    }

    private ReadResult read(Set<Integer> knownPorts) {
        try {
            return new ReadResult.Found(Entries.ofFile(TargetFile.read(path, knownPorts)));
        } catch (TargetFile.InvalidFileException e) {
            return new ReadResult.Failed(String.valueOf(e.getMessage()));
        }
    }

    private static boolean isSameFile(Map<String, Object> first, Map<String, Object> second) {
        return Objects.equals(first.get("ino"), second.get("ino"));
    }

    private Map<String, Object> attributes() {
        try {
            return Files.readAttributes(path, "unix:dev,ino,size,ctime");
        } catch (IOException unreadable) {
            return Map.of(); // the error is reported later, when the file is read
        }
    }
}
