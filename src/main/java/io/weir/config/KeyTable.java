package io.weir.config;

import io.weir.config.keys.ClusterKeys;
import io.weir.config.keys.ControlKeys;
import io.weir.config.keys.HealthCheckKeys;
import io.weir.config.keys.PoolKeys;
import io.weir.config.keys.ProxyKeys;
import io.weir.config.keys.RouteKeys;
import io.weir.config.keys.SettingsKeys;
import io.weir.config.keys.TargetKeys;
import io.weir.config.schema.Key;
import io.weir.config.schema.Structure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Generates the manual's tables of configuration keys, which give the meaning, default and range of each key. */
public final class KeyTable {

    /**
     * Maps each table's heading to the configuration section that it documents. A section without its own table, such
     * as {@code :listen}, appears in its parent's table.
     */
    private static final Map<String, Structure<?>> TABLES = tables();

    private KeyTable() {}

    private static Map<String, Structure<?>> tables() {
        Map<String, Structure<?>> tables = new LinkedHashMap<>();
        tables.put("PROXY", ProxyKeys.STRUCTURE);
        tables.put("PERSISTENCE", PoolKeys.STORED);
        tables.put("SOURCE-ROUTE", RouteKeys.SOURCE_ROUTE);
        tables.put("SNI-ROUTE", RouteKeys.SNI_ROUTE);
        tables.put("TARGET", TargetKeys.STRUCTURE);
        tables.put("HEALTH-CHECK", HealthCheckKeys.STRUCTURE);
        tables.put("CIRCUIT-BREAKER", ControlKeys.CIRCUIT_BREAKER);
        tables.put("SETTINGS", SettingsKeys.STRUCTURE);
        tables.put("RATE", ControlKeys.RATE);
        tables.put("CLUSTER", ClusterKeys.STRUCTURE);
        return tables;
    }

    /**
     * A table row that describes one configuration key, in Markdown.
     *
     * @param key the key's full path, such as {@code :listen :port}
     * @param defaultText the text for the "default" column, which gives the key's default and allowed range
     */
    public record Row(String key, String meaning, String defaultText) {}

    public static Map<String, List<Row>> all() {
        Map<String, List<Row>> all = new LinkedHashMap<>();
        TABLES.forEach(
                (heading, structure) -> all.put(heading, rows("", structure).toList()));
        return all;
    }

    private static Stream<Row> rows(String prefix, Structure<?> structure) {
        return structure.keys().stream()
                .flatMap(key -> key.kind() instanceof Structure<?> nested && !hasTable(nested)
                        ? rows(prefix + ":" + key.name() + " ", nested)
                        : Stream.of(new Row(prefix + ":" + key.name(), key.help(), defaultText(key))));
    }

    private static boolean hasTable(Structure<?> structure) {
        return TABLES.values().stream().anyMatch(table -> table.keys().equals(structure.keys()));
    }

    private static <T> String defaultText(Key<?, T> key) {
        String fallback = key.fallback()
                .map(value -> key.kind() instanceof Structure
                        ? "see its table"
                        : code(key.kind().write(value)))
                .orElse("required");
        String text = key.defaultDoc().isEmpty() ? fallback : key.defaultDoc();
        Map<String, Object> schema = key.kind().schema();
        String range = schema.get("enum") instanceof List<?> words ? alternatives(text, words) : range(schema);
        return range.isEmpty() ? text : text + "; " + range;
    }

    private static String code(Object value) {
        String text = ConfigText.line(value);
        return value instanceof Number ? text : "`" + text + "`";
    }

    private static String alternatives(String text, List<?> words) {
        String alternatives = words.stream()
                .map(word -> "`:" + word + "`")
                .filter(word -> !word.equals(text))
                .collect(Collectors.joining(", "));
        return alternatives.isEmpty() ? "" : "or " + alternatives;
    }

    private static String range(Map<?, ?> schema) {
        if (schema.get("items") instanceof Map<?, ?> items) {
            return range(items);
        }
        if (schema.get("anyOf") instanceof List<?> choices && choices.getFirst() instanceof Map<?, ?> value) {
            return range(value);
        }
        if (schema.containsKey("exclusiveMinimum")) {
            return "above " + schema.get("exclusiveMinimum") + ", up to " + schema.get("maximum");
        }
        return schema.containsKey("minimum") ? schema.get("minimum") + "–" + schema.get("maximum") : "";
    }
}
