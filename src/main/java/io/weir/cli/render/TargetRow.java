package io.weir.cli.render;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.routes.TrafficRoutes.FailureView;
import io.weir.admin.views.TargetViews.TargetHealthView;
import io.weir.cli.ViewReader;
import io.weir.model.TargetSource;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** One target of a proxy or route, with its health. */
public record TargetRow(String proxyName, @JsonUnwrapped TargetHealthView health) {

    /** equals and hashCode are written out, because a record's generated methods are slow on their first call. */
    record Key(String proxyName, String targetId) {
        @Override
        public boolean equals(Object other) {
            return other instanceof Key key && targetId.equals(key.targetId) && proxyName.equals(key.proxyName);
        }

        @Override
        public int hashCode() {
            return proxyName.hashCode() * 65_599 + targetId.hashCode();
        }
    }

    /** One proxy in the response of {@code GET health}. It has only the fields that commands print. */
    private record ProxyHealth(String proxyName, List<TargetHealthView> targets) {}

    private record RawHealth(String proxyName, List<JsonNode> targets) {}

    /**
     * The response of {@code GET traffic}. Counters and failures are kept as raw JSON for the {@code --json} output.
     */
    record RawTraffic(List<RawCounters> targets, List<JsonNode> failures) {}

    record RawCounters(@JsonUnwrapped Key key, JsonNode opened, JsonNode volume) {}

    Key key() {
        return new Key(proxyName, health.targetId());
    }

    /** Flattens the response of {@code GET health} into one JSON object per target. Unknown fields are preserved. */
    public static JsonNode json(Iterable<JsonNode> health) {
        ArrayNode rows = JsonNodeFactory.instance.arrayNode();
        for (JsonNode json : health) {
            RawHealth proxy = ViewReader.read(json, RawHealth.class);
            for (JsonNode target : proxy.targets()) {
                rows.addObject().put("proxy-name", proxy.proxyName()).setAll((ObjectNode) target);
            }
        }
        return rows;
    }

    static JsonNode json(JsonNode health, RawTraffic traffic) {
        Map<Key, RawCounters> counters = new HashMap<>();
        traffic.targets().forEach(row -> counters.put(row.key(), row));
        Map<Key, Long> failureCounts = new HashMap<>();
        for (JsonNode json : traffic.failures()) {
            FailureView row = ViewReader.read(json, FailureView.class);
            failureCounts.merge(new Key(row.proxyName(), row.targetId().orElse("")), row.connections(), Long::sum);
        }
        JsonNode rows = json(health);
        for (JsonNode json : rows) {
            RawCounters counts = counters.get(ViewReader.read(json, Key.class));
            if (counts != null && json instanceof ObjectNode row) {
                row.set("opened", counts.opened());
                row.set("volume", counts.volume());
                row.put("failed", failureCounts.getOrDefault(counts.key(), 0L));
            }
        }
        return rows;
    }

    /** Parses the response of {@code GET health}. This is far cheaper than {@link #json} for many targets. */
    public static List<TargetRow> parse(JsonParser health) throws IOException {
        List<TargetRow> rows = new ArrayList<>();
        for (ProxyHealth proxy : ViewReader.listOf(ProxyHealth.class, _ -> true).parse(health)) {
            proxy.targets().forEach(target -> rows.add(new TargetRow(proxy.proxyName(), target)));
        }
        return rows;
    }

    /** {@code headings} and {@code cells} describe the columns that follow the TARGET column. */
    public static void print(
            List<TargetRow> rows, PrintWriter out, List<String> headings, Function<TargetHealthView, List<?>> cells) {
        PoolTables tables = new PoolTables(headings);
        Function<TargetRow, Object[]> labelledCells = row -> {
            List<Object> line = new ArrayList<>(cells.apply(row.health));
            line.addFirst(PoolTables.label(row.health.targetId(), row.health.name(), row.foundIn()));
            return line.toArray();
        };
        byPool(rows).forEach((title, pool) -> tables.add(title, pool, labelledCells));
        tables.print(out);
    }

    static Map<String, List<TargetRow>> byPool(List<TargetRow> rows) {
        Map<String, List<TargetRow>> pools = new LinkedHashMap<>();
        for (TargetRow row : rows) {
            String title = PoolTables.title(row.proxyName, row.health.source(), row.health.sniHostname());
            pools.computeIfAbsent(title, _ -> new ArrayList<>()).add(row);
        }
        return pools;
    }

    Optional<String> foundIn() {
        return TargetSource.parse(health.destination()).map(TargetSource::text);
    }
}
