package io.weir.stats;

import io.weir.model.AccessLog;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.stats.FlowEvent.Closed;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Formats a line of the access log, without the line end. A line never contains packet payload. Names are escaped, so
 * that they cannot end a line or a field.
 *
 * @param zone the time zone for the common log format; JSON uses UTC
 */
record LogFormat(AccessLog.Format format, ZoneId zone) {

    private static final DateTimeFormatter CLF_TIME =
            DateTimeFormatter.ofPattern("dd/MMM/yyyy:HH:mm:ss Z", Locale.ROOT);

    private static final Flow.Totals NO_TRAFFIC = new Flow.Totals(0, 0, 0, 0);

    String closed(Sourced<Closed> closed) {
        return format(Line.of(closed));
    }

    /** Formats a failed connection with the same fields as a closed connection, so one log parser can read both. */
    String failed(FailureLog.Entry entry) {
        return switch (entry) {
            case FailedConnection failed -> format(Line.of(failed));
            case FailureLog.Omitted omitted -> format(Line.of(omitted));
        };
    }

    private String format(Line line) {
        return switch (format) {
            case JSON -> json(line);
            case CLF -> commonLog(line);
        };
    }

    /** @param extra the name and value of an optional extra field at the end of the log line */
    private record Line(
            Instant time,
            Optional<FlowEvent.Connection> connection,
            String endReason,
            Flow.Totals totals,
            Duration duration,
            Optional<Map.Entry<String, Object>> extra) {

        static Line of(FailureLog.Omitted omitted) {
            Map.Entry<String, Object> count = Map.entry("connections", omitted.connections());
            return new Line(omitted.time(), Optional.empty(), "omitted", NO_TRAFFIC, Duration.ZERO, Optional.of(count));
        }

        static Line of(FailedConnection failed) {
            Optional<Endpoint> target =
                    failed.target().map(peer -> new Endpoint(peer.address(), Optional.empty(), peer.port()));
            var connection =
                    new FlowEvent.Connection(failed.protocol(), failed.client(), failed.vip(), failed.proxy(), target);
            Optional<Map.Entry<String, Object>> reason = failed.reason().map(text -> Map.entry("reason", text));
            return new Line(
                    failed.time(), Optional.of(connection), failed.failure().text(), NO_TRAFFIC, Duration.ZERO, reason);
        }

        static Line of(Sourced<Closed> sourced) {
            Closed closed = sourced.event();
            return new Line(
                    closed.time(),
                    Optional.of(closed.connection()),
                    closed.ending().name().toLowerCase(Locale.ROOT),
                    closed.totals(),
                    closed.duration(),
                    sourced.source()
                            .map(source -> Map.entry("source", source.peer().toString())));
        }

        Optional<String> field(Function<FlowEvent.Connection, Object> getter) {
            return connection.map(getter).map(Object::toString);
        }

        Optional<String> proxy() {
            return connection.flatMap(FlowEvent.Connection::proxy);
        }

        Optional<String> target() {
            return connection.flatMap(FlowEvent.Connection::place).map(Object::toString);
        }
    }

    private static String json(Line line) {
        Flow.Totals totals = line.totals();
        return "{\"time\":" + quoted(line.time().truncatedTo(ChronoUnit.MILLIS).toString())
                + ",\"protocol\":"
                + orNull(line.field(connection -> connection.protocol().name().toLowerCase(Locale.ROOT)))
                + ",\"client\":" + orNull(line.field(FlowEvent.Connection::client))
                + ",\"vip\":" + orNull(line.field(FlowEvent.Connection::vip))
                + ",\"proxy\":" + orNull(line.proxy())
                + ",\"target\":" + orNull(line.target())
                + ",\"bytes-to-target\":" + totals.bytesToTarget()
                + ",\"packets-to-target\":" + totals.packetsToTarget()
                + ",\"bytes-to-client\":" + totals.bytesToClient()
                + ",\"packets-to-client\":" + totals.packetsToClient()
                + ",\"duration-ms\":" + line.duration().toMillis()
                + ",\"ended\":" + quoted(line.endReason())
                + line.extra()
                        .map(field -> "," + quoted(field.getKey()) + ":"
                                + (field.getValue() instanceof String text ? quoted(text) : field.getValue()))
                        .orElse("")
                + "}";
    }

    private static String orNull(Optional<String> text) {
        return text.map(LogFormat::quoted).orElse("null");
    }

    /** Formats a line in Common Log Format, with extra fields at the end. */
    private String commonLog(Line line) {
        Flow.Totals totals = line.totals();
        return line.field(connection -> connection.client().address()).orElse("-") + " - "
                + line.proxy().map(LogFormat::unquoted).orElse("-")
                + " [" + CLF_TIME.format(line.time().atZone(zone)) + "] "
                + quoted(line.field(connection -> connection.protocol() + " " + connection.vip())
                                .orElse("- -") + " " + line.target().orElse("-"))
                + " " + line.endReason() + " " + totals.bytesToClient() + " " + totals.bytesToTarget() + " "
                + totals.packetsToTarget() + " " + totals.packetsToClient()
                + " " + line.duration().toMillis()
                + line.extra().map(field -> " " + field.getValue()).orElse("");
    }

    /** Quotes the text as an ASCII-only JSON string (RFC 8259, section 7). */
    private static String quoted(String text) {
        return '"' + escaped(text) + '"';
    }

    private static String unquoted(String text) {
        return text.isEmpty() ? "-" : escaped(text).replace(" ", "\\u0020");
    }

    private static String escaped(String text) {
        StringBuilder out = new StringBuilder(text.length());
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c == '"' || c == '\\') {
                out.append('\\').append(c);
            } else if (c < ' ' || c > '~') {
                out.append(String.format(Locale.ROOT, "\\u%04x", (int) c));
            } else {
                out.append(c);
            }
        }
        return out.toString();
    }
}
