package io.weir.cli.render;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.routes.TrafficRoutes.VolumeView;
import io.weir.admin.views.TargetViews.TargetHealthView;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.model.TargetSource;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * One target of a proxy or route, with its health and traffic.
 *
 * @param opened the number of connections since the counters started
 * @param volume empty if the target has no counters, or they were not requested
 * @param failed the number of failed connections
 */
public record TargetRow(
        String proxyName,
        @JsonUnwrapped TargetHealthView health,
        long opened,
        Optional<VolumeView> volume,
        long failed) {

    List<String> key() {
        return List.of(proxyName, health.targetId());
    }

    /**
     * Flattens the response of {@code GET health} into one row per target. The rows stay JSON, so that {@code --json}
     * also prints fields that newer nodes add.
     */
    public static JsonNode json(Iterable<JsonNode> health) {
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

    /** Flattens the health response into rows, and adds each target's counters from {@code GET traffic}. */
    static JsonNode json(JsonNode health, JsonNode traffic) {
        Map<List<String>, JsonNode> counters = new HashMap<>();
        traffic.path("targets").forEach(row -> counters.put(keyOf(row), row));
        Map<List<String>, Long> failed = new HashMap<>();
        traffic.path("failures")
                .forEach(row -> failed.merge(keyOf(row), row.path("connections").asLong(), Long::sum));
        JsonNode rows = json(health);
        for (JsonNode row : rows) {
            JsonNode counted = counters.get(keyOf(row));
            if (counted != null) {
                ((ObjectNode) row).set("opened", counted.path("opened"));
                ((ObjectNode) row).set("volume", counted.path("volume"));
                ((ObjectNode) row).put("failed", failed.getOrDefault(keyOf(row), 0L));
            }
        }
        return rows;
    }

    /** Parses each target's health and traffic volume. This is far cheaper than {@link #json} for many targets. */
    static List<TargetRow> read(NodeClient.Pending health, NodeClient.Pending traffic) {
        Map<List<String>, VolumeView> volumes = new HashMap<>();
        traffic.forEach(
                "/targets", row -> volumes.put(keyOf(row), ViewReader.read(row.path("volume"), VolumeView.class)));
        List<TargetRow> rows = new ArrayList<>();
        health.forEach("", proxy -> {
            String name = proxy.path("proxy-name").asText();
            for (TargetHealthView target : ViewReader.list(proxy.path("targets"), TargetHealthView.class)) {
                VolumeView volume = volumes.get(List.of(name, target.targetId()));
                rows.add(new TargetRow(name, target, 0, Optional.ofNullable(volume), 0));
            }
        });
        return rows;
    }

    private static List<String> keyOf(JsonNode row) {
        return List.of(row.path("proxy-name").asText(), row.path("target-id").asText());
    }

    /**
     * Prints a table for each proxy and for each of its routes.
     *
     * @param headings the headings of the columns after the target
     * @param cells returns the values of these columns; the last one is wrapped
     */
    public static void print(
            List<TargetRow> rows, PrintWriter out, List<String> headings, Function<TargetRow, List<?>> cells) {
        Map<String, Table> tables = new LinkedHashMap<>();
        String[] heading =
                Stream.concat(Stream.of("  TARGET"), headings.stream()).toArray(String[]::new);
        for (TargetRow row : rows) {
            String target = "  " + row.health.targetId()
                    + row.health.name().map(name -> " " + name).orElse("")
                    + TargetSource.parse(row.health.destination())
                            .filter(source -> !source.text().equals(row.health.targetId()))
                            .map(source -> " from " + source.text())
                            .orElse("");
            List<Object> line = new ArrayList<>(cells.apply(row));
            line.addFirst(target);
            tables.computeIfAbsent(row.group(), _ -> new Table(heading)).row(line.toArray());
        }
        String separator = "";
        for (Map.Entry<String, Table> table : tables.entrySet()) {
            out.println(separator + table.getKey());
            table.getValue().printWrapped(out);
            separator = "\n";
        }
    }

    private String group() {
        return proxyName
                + health.sniHostname()
                        .map(name -> ", server name " + name)
                        .or(() -> health.source().map(source -> ", clients from " + source))
                        .orElse("");
    }
}
