package io.weir.cli;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.LayoutBase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.TimeZone;
import org.jspecify.annotations.Nullable;

/**
 * Formats log lines. On a terminal or in a file, a line starts with the time and the level. In the systemd journal, a
 * line starts with a syslog priority (sd-daemon(3)). The journal adds the time itself.
 */
public final class LogLines extends LayoutBase<ILoggingEvent> {

    private static final boolean JOURNAL = isJournal(System.getenv("JOURNAL_STREAM"), Path.of("/proc/self/fd/2"));
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss.SSS");

    private final boolean withExceptions;

    LogLines(boolean withExceptions) {
        this.withExceptions = withExceptions;
    }

    @Override
    public String doLayout(ILoggingEvent event) {
        String text = ControlCharacters.escape(event.getFormattedMessage() + "\n"
                + (withExceptions ? ThrowableProxyUtil.asString(event.getThrowableProxy()) : ""));
        return JOURNAL
                ? withPriority(event.getLevel(), text)
                : String.format("%s %-5s ", localTime(event.getInstant(), TimeZone.getDefault()), event.getLevel())
                        + text;
    }

    /** Avoids ZoneId.systemDefault(), whose first call opens every jar in search of time zone providers. */
    static String localTime(Instant instant, TimeZone zone) {
        int offsetMillis = zone.getOffset(instant.toEpochMilli());
        return TIME.format(instant.atOffset(ZoneOffset.ofTotalSeconds(offsetMillis / 1000)));
    }

    public static String formatProblem(String problem) {
        return JOURNAL ? withPriority(Level.ERROR, problem) : problem;
    }

    static String withPriority(Level level, String text) {
        return priority(level) + text.replaceAll("\n(?=.)", "\n" + priority(level));
    }

    static String priority(Level level) {
        return switch (level.toInt()) {
            case Level.ERROR_INT -> "<3>";
            case Level.WARN_INT -> "<4>";
            case Level.INFO_INT -> "<6>";
            default -> "<7>";
        };
    }

    /** @param stream the value of $JOURNAL_STREAM, which has the form "device:inode" */
    static boolean isJournal(@Nullable String stream, Path descriptor) {
        if (stream == null) {
            return false;
        }
        try {
            return stream.equals(
                    Files.getAttribute(descriptor, "unix:dev") + ":" + Files.getAttribute(descriptor, "unix:ino"));
        } catch (IOException closed) {
            return false;
        }
    }
}
