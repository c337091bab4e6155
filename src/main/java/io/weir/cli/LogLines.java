package io.weir.cli;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.LayoutBase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import org.jspecify.annotations.Nullable;

/**
 * Formats log lines. On a terminal or in a file, a line starts with the time and the level. In the systemd journal, a
 * line starts with a syslog priority (sd-daemon(3)). The journal adds the time itself.
 */
public final class LogLines extends LayoutBase<ILoggingEvent> {

    private static final boolean JOURNAL = isJournal(System.getenv("JOURNAL_STREAM"), Path.of("/proc/self/fd/2"));
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("HH:mm:ss.SSS").withZone(ZoneId.systemDefault());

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
                : String.format("%s %-5s ", TIME.format(event.getInstant()), event.getLevel()) + text;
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
