package io.weir.cli;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.LoggingEvent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.TimeZone;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogLinesTest {

    @Test
    void weir_detects_whether_stderr_goes_to_journald(@TempDir Path directory) throws Exception {
        Path stream = Files.createFile(directory.resolve("stream"));
        Path other = Files.createFile(directory.resolve("other"));
        String deviceAndInode = Files.getAttribute(stream, "unix:dev") + ":" + Files.getAttribute(stream, "unix:ino");
        assertThat(LogLines.isJournal(deviceAndInode, stream)).isTrue();
        assertThat(LogLines.isJournal(deviceAndInode, other)).isFalse();
        assertThat(LogLines.isJournal(null, stream)).isFalse();
    }

    @Test
    void log_levels_map_to_syslog_priorities() {
        assertThat(LogLines.priority(Level.ERROR)).isEqualTo("<3>");
        assertThat(LogLines.priority(Level.WARN)).isEqualTo("<4>");
        assertThat(LogLines.priority(Level.INFO)).isEqualTo("<6>");
        assertThat(LogLines.priority(Level.DEBUG)).isEqualTo("<7>");
    }

    /** Every line needs its own prefix, because the systemd journal stores each line as a separate message. */
    @Test
    void every_line_of_a_journal_message_gets_the_priority_prefix() {
        assertThat(LogLines.withPriority(Level.WARN, "refused: EACCES\n  R1 is no pointer\n\n  processed 3\n"))
                .isEqualTo("<4>refused: EACCES\n<4>  R1 is no pointer\n\n<4>  processed 3\n");
    }

    @Test
    void log_lines_show_the_local_time_including_daylight_saving() {
        TimeZone zone = TimeZone.getTimeZone("Australia/Adelaide");

        assertThat(LogLines.localTime(Instant.parse("2026-07-01T00:00:01.002Z"), zone))
                .isEqualTo("09:30:01.002");
        assertThat(LogLines.localTime(Instant.parse("2026-01-01T00:00:01.002Z"), zone))
                .isEqualTo("10:30:01.002");
    }

    @Test
    void log_lines_include_stack_traces_only_on_request() {
        LoggingEvent event = new LoggingEvent(
                "",
                new LoggerContext().getLogger("any"),
                Level.WARN,
                "one\ntwo",
                new IllegalStateException("why"),
                null);
        assertThat(new LogLines(false).doLayout(event)).matches("[0-9:.]{12} WARN  one\ntwo\n");
        assertThat(new LogLines(true).doLayout(event))
                .contains(" WARN  one\ntwo\njava.lang.IllegalStateException: why\n\tat "
                        + getClass().getName())
                .endsWith("\n");
    }

    @Test
    void control_characters_are_logged_as_escape_sequences() {
        LoggingEvent event = new LoggingEvent(
                "", new LoggerContext().getLogger("any"), Level.INFO, "{}", null, new Object[] {"a\033[2J\r\233b"});

        assertThat(new LogLines(false).doLayout(event)).endsWith(" a\\u001b[2J\\u000d\\u009bb\n");
    }
}
