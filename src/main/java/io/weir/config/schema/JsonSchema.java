package io.weir.config.schema;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Builds JSON schemas as nested maps. The schema version is 2020-12, which OpenAPI 3.1 uses. */
public final class JsonSchema {

    private JsonSchema() {}

    /** Returns a JSON schema for the type {@code name}. {@code keywords} holds alternating schema keywords and values. */
    public static Map<String, Object> type(String name, Object... keywords) {
        Map<String, Object> schema = ordered("type", name);
        schema.putAll(ordered(keywords));
        return schema;
    }

    public static Map<String, Object> object(Map<String, Object> properties, List<String> required) {
        return type("object", "properties", properties, "required", required, "additionalProperties", false);
    }

    /** Builds a map from alternating names and values. It keeps their order, so that the document is reproducible. */
    public static Map<String, Object> ordered(Object... entries) {
        Map<String, Object> map = new LinkedHashMap<>();
        for (int i = 0; i < entries.length; i += 2) {
            map.put(String.valueOf(entries[i]), entries[i + 1]);
        }
        return map;
    }

    public static Map<String, Object> reference(String name) {
        return Map.of("$ref", "#/components/schemas/" + name);
    }

    public static Map<String, Object> exactlyOneOf(List<String> keys) {
        return ordered(
                "oneOf",
                keys.stream().map(key -> Map.of("required", List.of(key))).toList());
    }
}
