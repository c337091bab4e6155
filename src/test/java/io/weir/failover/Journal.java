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
    private final List<Note> notes = new ArrayList<>();

    record Note(Instant time, String words) {

        @Override
        public String toString() {
            return time + " " + words;
        }
    }

    /** @param file the log file, which is created with its directory if needed */
    Journal(Path file) {
        this.file = file.toAbsolutePath();
        try {
            Files.createDirectories(this.file.getParent());
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    synchronized void note(Instant time, String words) {
        Note note = new Note(time, words);
        notes.add(note);
        try {
            Files.writeString(file, note + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Returns the log entries between {@code time - before} and {@code time + after}, sorted by time. */
    synchronized List<Note> around(Instant time, Duration before, Duration after) {
        return notes.stream()
                .filter(note -> !note.time().isBefore(time.minus(before))
                        && !note.time().isAfter(time.plus(after)))
                .sorted(Comparator.comparing(Note::time))
                .toList();
    }
}
