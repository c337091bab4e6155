package io.weir.stats;

import io.weir.model.AccessLog;
import io.weir.model.Flow;
import io.weir.stats.FlowEvent.Closed;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.function.Function;

/**
 * Formats a line of the access log, without the line end. No part of it comes from the payload of a packet. Names are
 * escaped, so that they cannot end a line or a field.
 */
final class LogFormat {

    /** The time format of the common log format: {@code 10/Oct/2000:13:55:36 -0700}. */
    private static final DateTimeFormatter CLF_TIME =
            DateTimeFormatter.ofPattern("dd/MMM/yyyy:HH:mm:ss Z", Locale.ROOT);

    private LogFormat() {}

    /** @param zone for the common log format; JSON uses UTC */
    static Function<Sourced<Closed>, String> of(AccessLog.Format format, ZoneId zone) {
        return switch (format) {
            case JSON -> LogFormat::json;
            case CLF -> closed -> commonLog(closed, zone);
        };
    }

    /** A JSON object with the time in the format of RFC 3339. */
    static String json(Sourced<Closed> sourced) {
        Closed closed = sourced.event();
        FlowEvent.Connection connection = closed.connection();
        Flow.Totals totals = closed.totals();
        return "{\"time\":"
                + quoted(closed.time().truncatedTo(ChronoUnit.MILLIS).toString()) + ",\"protocol\":"
                + quoted(connection.protocol().name().toLowerCase(Locale.ROOT)) + ",\"client\":"
                + quoted(connection.client().toString()) + ",\"vip\":"
                + quoted(connection.vip().toString()) + ",\"proxy\":"
                + connection.proxy().map(LogFormat::quoted).orElse("null") + ",\"target\":"
                + connection.place().map(place -> quoted(place.toString())).orElse("null") + ",\"bytes-to-target\":"
                + totals.bytesToTarget() + ",\"packets-to-target\":" + totals.packetsToTarget()
                + ",\"bytes-to-client\":"
                + totals.bytesToClient() + ",\"packets-to-client\":" + totals.packetsToClient() + ",\"duration-ms\":"
                + closed.duration().toMillis() + ",\"ended\":" + quoted(ending(closed))
                + sourced.source()
                        .map(source -> ",\"source\":" + quoted(source.peer().toString()))
                        .orElse("") + "}";
    }

    /**
     * {@code client - proxy [time] "PROTOCOL vip target" ending bytes-to-client} and, as the combined format adds fields,
     * {@code bytes-to-target packets-to-target packets-to-client duration-ms}, and the source if it is translated.
     */
    static String commonLog(Sourced<Closed> sourced, ZoneId zone) {
        Closed closed = sourced.event();
        FlowEvent.Connection connection = closed.connection();
        Flow.Totals totals = closed.totals();
        return connection.client().address() + " - "
                + connection.proxy().map(LogFormat::unquoted).orElse("-") + " ["
                + CLF_TIME.format(closed.time().atZone(zone))
                + "] "
                + quoted(connection.protocol() + " " + connection.vip() + " "
                        + connection.place().map(Object::toString).orElse("-"))
                + " " + ending(closed) + " " + totals.bytesToClient() + " " + totals.bytesToTarget() + " "
                + totals.packetsToTarget() + " " + totals.packetsToClient() + " "
                + closed.duration().toMillis()
                + sourced.source().map(source -> " " + source.peer()).orElse("");
    }

    private static String ending(Closed closed) {
        return closed.ending().name().toLowerCase(Locale.ROOT);
    }

    /**
     * A JSON string (RFC 8259, section 7) in ASCII. The common log format escapes its quoted fields in the same way.
     */
    private static String quoted(String text) {
        StringBuilder out = new StringBuilder(text.length() + 2).append('"');
        escape(text, out);
        return out.append('"').toString();
    }

    /** A field of the common log format without quotes. */
    private static String unquoted(String text) {
        StringBuilder out = new StringBuilder(text.length());
        escape(text.isEmpty() ? "-" : text, out);
        return out.toString().replace(" ", "\\u0020");
    }

    private static void escape(String text, StringBuilder out) {
        for (int i = 0; i < text.length(); i++) {
            char letter = text.charAt(i);
            if (letter == '"' || letter == '\\') {
                out.append('\\').append(letter);
            } else if (letter < ' ' || letter > '~') {
                out.append(String.format(Locale.ROOT, "\\u%04x", (int) letter));
            } else {
                out.append(letter);
            }
        }
    }
}
