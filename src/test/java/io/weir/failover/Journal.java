package io.weir.failover;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** A thread-safe log of timestamped observations, kept in memory and in a file. */
final class Journal {

    private final Path file;
    private final List<JournalEntry> entries = new ArrayList<>();

    record JournalEntry(Instant time, String message) {

        @Override
        public String toString() {
            return time + " " + message;
        }
    }

    Journal(Path file) {
        this.file = file.toAbsolutePath();
        try {
            Files.createDirectories(this.file.getParent());
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    synchronized void add(Instant time, String message) {
        JournalEntry entry = new JournalEntry(time, message);
        entries.add(entry);
        try {
            Files.writeString(file, entry + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Returns the log entries between {@code time - before} and {@code time + after}, sorted by time. */
    synchronized List<JournalEntry> around(Instant time, Duration before, Duration after) {
        return entries.stream()
                .filter(entry -> !entry.time().isBefore(time.minus(before))
                        && !entry.time().isAfter(time.plus(after)))
                .sorted(Comparator.comparing(JournalEntry::time))
                .toList();
    }
}
