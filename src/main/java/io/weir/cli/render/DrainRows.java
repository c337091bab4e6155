package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.PrintWriter;
import java.util.stream.Collectors;

/** Prints the drains that the admin API lists. */
public final class DrainRows {

    private DrainRows() {}

    public static void print(JsonNode drains, PrintWriter out) {
        Table table = new Table("DRAIN OF", "PROXY", "STATUS", "LEFT", "AT START", "TIME", "OF");
        drains.forEach(drain -> table.row(
                drain.path("target-id").asText(),
                drain.path("proxy-name").asText(),
                drain.path("status").asText(),
                drain.path("current-connections").asLong(),
                drain.path("initial-connections").asLong(),
                NodeStatus.since(drain.path("elapsed-ms")),
                NodeStatus.since(drain.path("timeout-ms"))));
        table.print(out);
        String peers = uncounted(drains);
        if (!peers.isEmpty()) {
            out.println("without connections at " + peers + ", which are not counted yet");
        }
    }

    /** The largest number of remaining connections, and the peers that have not counted theirs yet. */
    public static String remaining(JsonNode drains) {
        long remaining = drains.valueStream()
                .mapToLong(drain -> drain.path("current-connections").asLong())
                .max()
                .orElse(0);
        String peers = uncounted(drains);
        if (!peers.isEmpty()) {
            return remaining + " left, and those at " + peers + ", which are being counted";
        }
        return remaining == 0 ? "those that are left are being counted" : remaining + " left";
    }

    /** The names of the peers that have not counted their connections yet; empty if all have. */
    private static String uncounted(JsonNode drains) {
        return drains.valueStream()
                .flatMap(drain -> drain.path(
                                drain.has("uncounted-peer-names") ? "uncounted-peer-names" : "uncounted-peers")
                        .valueStream())
                .map(JsonNode::asText)
                .distinct()
                .sorted()
                .collect(Collectors.joining(", "));
    }
}
