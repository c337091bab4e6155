package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** The targets that the admin API lists, as JSON: one row for each target of each proxy and route. */
public final class TargetRows {

    private TargetRows() {}

    /**
     * @param health of {@code GET health}
     * @return its rows, each with its proxy's name
     */
    public static ArrayNode of(JsonNode health) {
        ArrayNode rows = JsonNodeFactory.instance.arrayNode();
        for (JsonNode proxy : health) {
            for (JsonNode target : proxy.path("targets")) {
                rows.addObject()
                        .<ObjectNode>set("proxy-name", proxy.path("proxy-name"))
                        .setAll((ObjectNode) target);
            }
        }
        return rows;
    }

    /**
     * The rows with their traffic, if they have any.
     *
     * @param traffic answer of {@code GET traffic}
     */
    static ArrayNode of(JsonNode health, JsonNode traffic) {
        Map<List<String>, JsonNode> counts = new HashMap<>();
        traffic.path("targets").forEach(row -> counts.put(key(row), row));
        Map<List<String>, Long> failed = new HashMap<>();
        traffic.path("failures")
                .forEach(row -> failed.merge(key(row), row.path("connections").asLong(), Long::sum));
        ArrayNode rows = of(health);
        for (JsonNode row : rows) {
            JsonNode counted = counts.get(key(row));
            if (counted != null) {
                ((ObjectNode) row).set("opened", counted.path("opened"));
                ((ObjectNode) row).set("volume", counted.path("volume"));
                ((ObjectNode) row).put("failed", failed.getOrDefault(key(row), 0L));
            }
        }
        return rows;
    }

    /** The proxy and the target of a row. */
    static List<String> key(JsonNode row) {
        return List.of(row.path("proxy-name").asText(), row.path("target-id").asText());
    }

    /**
     * Prints a table for each proxy and for each of its routes.
     *
     * @param head headers of the columns after the target
     * @param cells values of these columns; the last one is text that may be long
     */
    public static void print(
            JsonNode rows, PrintWriter out, List<String> head, Function<JsonNode, List<Object>> cells) {
        Map<String, Table> tables = new LinkedHashMap<>();
        for (JsonNode row : rows) {
            tables.computeIfAbsent(
                            group(row), _ -> new Table(prepend("  TARGET", head).toArray(String[]::new)))
                    .row(prepend(
                                    "  " + row.path("target-id").asText()
                                            + (row.path("name").isTextual()
                                                    ? " " + row.path("name").asText()
                                                    : ""),
                                    cells.apply(row))
                            .toArray());
        }
        boolean isFirst = true;
        for (Map.Entry<String, Table> table : tables.entrySet()) {
            if (!isFirst) {
                out.println();
            }
            isFirst = false;
            out.println(table.getKey());
            table.getValue().printWrapped(out);
        }
    }

    private static <T> List<T> prepend(T first, List<? extends T> rest) {
        List<T> all = new ArrayList<>(rest.size() + 1);
        all.add(first);
        all.addAll(rest);
        return all;
    }

    private static String group(JsonNode target) {
        String proxy = target.path("proxy-name").asText();
        if (target.path("sni-hostname").isTextual()) {
            return proxy + ", server name " + target.path("sni-hostname").asText();
        }
        return target.path("source").isTextual()
                ? proxy + ", clients from " + target.path("source").asText()
                : proxy;
    }
}
