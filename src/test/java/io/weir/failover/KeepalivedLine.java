package io.weir.failover;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Locale;
import java.util.Optional;

/** A line of keepalived's console log, such as {@code Thu Nov 26 11:15:32 2026: text}. Times are whole seconds. */
record KeepalivedLine(Instant time, String message) {

    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("EEE MMM ppd HH:mm:ss yyyy", Locale.ROOT);

    /** Parses a line of keepalived's log. Returns empty if the line does not start with a timestamp. */
    static Optional<KeepalivedLine> parse(String line) {
        int end = line.indexOf(": ");
        if (end < 0) {
            return Optional.empty();
        }
        try {
            LocalDateTime time = LocalDateTime.parse(line.substring(0, end), TIME);
            return Optional.of(
                    new KeepalivedLine(time.atZone(ZoneId.systemDefault()).toInstant(), line.substring(end + 2)));
        } catch (DateTimeParseException e) {
            return Optional.empty();
        }
    }
}
