// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.config.TargetFile;
import io.weir.node.discovery.WatchedSource.Reading;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Polls a file for changes. Unlike inotify, this follows all symlinks and works on network mounts. Not thread-safe.
 *
 * <p>To avoid reading a half-written file, this class waits until two polls see the same file attributes. It skips the
 * wait if the file keeps being replaced by renaming, because a rename is atomic.
 */
final class PolledFile {

    static final int MAX_UNSETTLED = 25;

    final Path path;

    private Map<String, Object> attributesAtPoll = Map.of();

    private Map<String, Object> attributesAtRead = Map.of();

    private int unsettled;

    PolledFile(Path path) {
        this.path = path;
    }

    /**
     * Reads the file once it has changed and its writer seems to have finished. Blocks if the file system hangs.
     *
     * @param isUrgent true to read the file without waiting for the writer to finish
     * @param isDue true to read the file even if it has not changed
     */
    Reading poll(boolean isUrgent, boolean isDue, Supplier<Set<Integer>> knownPorts) {
        Map<String, Object> before = attributesAtPoll;
        attributesAtPoll = attributes();
        boolean isSettled = isUrgent
                || attributesAtPoll.equals(before)
                || !before.equals(attributesAtRead) && !isSameFile(before, attributesAtPoll);
        unsettled = isSettled ? 0 : unsettled + 1;
        if (unsettled >= MAX_UNSETTLED) {
            return new Reading.Failed(path + " is being written continuously: write a temporary file, and rename it");
        }
        if (!isSettled || !isDue && attributesAtPoll.equals(attributesAtRead)) {
            return new Reading.Skipped();
        }
        Reading reading = read(knownPorts.get());
        Map<String, Object> after = attributes();
        if (isSameFile(attributesAtPoll, after) && !after.equals(attributesAtPoll)) {
            return new Reading.Skipped(); // the file was modified during the read
        }
        attributesAtRead = attributesAtPoll;
        return reading;
    }

    private Reading read(Set<Integer> knownPorts) {
        try {
            return new Reading.Found(Entries.ofFile(TargetFile.read(path, knownPorts)));
        } catch (TargetFile.InvalidFileException invalid) {
            return new Reading.Failed(String.valueOf(invalid.getMessage()));
        }
    }

    private static boolean isSameFile(Map<String, Object> one, Map<String, Object> other) {
        return Objects.equals(one.get("ino"), other.get("ino"));
    }

    private Map<String, Object> attributes() {
        try {
            return Files.readAttributes(path, "unix:dev,ino,size,ctime");
        } catch (IOException unreadable) {
            return Map.of(); // the error is reported later, when the file is read
        }
    }
}
