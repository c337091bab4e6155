// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.ControlCharacters;
import io.weir.model.Plural;
import java.io.PrintWriter;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Set;

/** Tables of the connections that did not come about. */
public final class FailureRows {

    private static final DateTimeFormatter CLOCK = DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT);

    private FailureRows() {}

    /** @param failures of {@code GET traffic} */
    static void printCounts(JsonNode failures, PrintWriter out) {
        if (!failures.isEmpty()) {
            out.println();
            Table table = new Table("FAILED CONNECTIONS OF", "TARGET", "WHY", "CONNECTIONS");
            failures.forEach(row -> table.row(
                    row.path("proxy-name").asText(),
                    row.path("target-id").asText("-"),
                    row.path("failure").asText(),
                    row.path("connections").asLong()));
            table.print(out);
            out.println("'weir connections --failed' lists the latest, and says what each word means");
        }
    }

    /** @param answer of {@code GET connections/failed} */
    public static void printLatest(JsonNode answer, PrintWriter out) {
        Table table = new Table("TIME", "PROTOCOL", "CLIENT", "VIP", "PROXY", "TARGET", "WHY");
        Set<String> meanings = new LinkedHashSet<>();
        for (JsonNode row : answer.path("connections")) {
            String failure = row.path("failure").asText();
            String reason = row.path("reason").asText(failure);
            meanings.add(failure + ": " + row.path("meaning").asText());
            table.row(
                    CLOCK.format(Instant.parse(row.path("time").asText()).atZone(ZoneId.systemDefault())),
                    row.path("protocol").asText(),
                    row.path("client").asText(),
                    row.path("vip").asText(),
                    row.path("proxy").asText("-"),
                    row.path("target").asText("-"),
                    failure
                            + (row.path("pending").asBoolean()
                                    ? " so far"
                                    : reason.equals(failure) || failure.equals("no_port") ? "" : " (" + reason + ")"));
        }
        if (meanings.isEmpty()) {
            out.println("no failed connection is known");
        } else {
            table.print(out);
            out.println();
            meanings.forEach(meaning -> out.println(ControlCharacters.replaceAll(meaning)));
        }
        if (answer.path("omitted").asLong() > 0) {
            out.println(
                    Plural.of(answer.path("omitted").asLong(), "further one was", "further ones were")
                            + " only counted since the node started, of all clients and proxies, because too many came in one second");
        }
    }
}
