package io.weir.admin.openapi;

import static io.weir.config.schema.JsonSchema.reference;
import static io.weir.config.schema.JsonSchema.type;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.admin.routes.Shape;
import io.weir.admin.routes.ShortConnection;
import io.weir.admin.views.ApiJson;
import io.weir.admin.views.ViewJson;
import io.weir.admin.views.Views.ConfigShape;
import io.weir.config.keys.ControlKeys;
import io.weir.config.keys.GroupKind;
import io.weir.config.keys.HealthCheckKeys;
import io.weir.config.keys.ListenKeys;
import io.weir.config.keys.ProxyKeys;
import io.weir.config.keys.RouteKeys;
import io.weir.config.keys.SettingsKeys;
import io.weir.config.keys.TargetKeys;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Structure;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Generates the JSON schemas (draft 2020-12, as in OpenAPI 3.1) of request and response types. */
final class Schemas {

    private static final List<Structure<?>> CONFIG_PARTS = List.of(
            ProxyKeys.STRUCTURE,
            ListenKeys.STRUCTURE,
            TargetKeys.STRUCTURE,
            HealthCheckKeys.STRUCTURE,
            ControlKeys.CIRCUIT_BREAKER,
            RouteKeys.SOURCE_ROUTE,
            RouteKeys.SNI_ROUTE,
            ControlKeys.RATE_LIMITS,
            ControlKeys.RATE,
            SettingsKeys.STRUCTURE);

    /** The schemas that are not derived from a Java record. */
    private final Map<String, Object> predefined = new HashMap<>(RequestSchemas.byName());

    private final Map<String, Object> components = new TreeMap<>();
    private final Map<String, Class<?>> views = new HashMap<>();

    Schemas() {
        Map<String, Object> proxies = array(ProxyKeys.STRUCTURE.schema());
        Map<String, Object> keys = JsonSchema.ordered("proxies", proxies, "settings", SettingsKeys.STRUCTURE.schema());
        predefined.put("Configuration", JsonSchema.object(keys, List.of("proxies")));
        CONFIG_PARTS.forEach(part -> predefined.put(part.name(), part.definition()));
        predefined.put("Targets", GroupKind.definition());
        List<Object> forms =
                List.of(recordSchema(ConnectionView.class), type("array", "description", ShortConnection.FORMAT));
        predefined.put("CompactConnections", array(Map.of("anyOf", forms)));
    }

    JsonNode components() {
        return ApiJson.node(components);
    }

    JsonNode json(Shape shape) {
        return ApiJson.node(of(shape));
    }

    private Map<String, Object> of(Shape shape) {
        return switch (shape) {
            case Shape.OfType(Type type) -> of(type);
            case Shape.Config(String name) -> config(name);
            case Shape.ListOf(Shape item) -> array(of(item));
            case Shape.MapOf(Shape value) -> map(of(value));
            case Shape.Events(Shape data) -> of(data);
        };
    }

    private Map<String, Object> config(String name) {
        // Add all predefined schemas, not only the requested one, because they refer to each other.
        predefined.forEach(components::putIfAbsent);
        if (!components.containsKey(name)) {
            throw new IllegalArgumentException("there is no schema for " + name);
        }
        return reference(name);
    }

    private Map<String, Object> of(Type type) {
        if (type instanceof ParameterizedType generic) {
            return generic(generic);
        }
        Class<?> rawType = (Class<?>) type;
        if (rawType.isEnum()) {
            return type("string", "enum", List.of(rawType.getEnumConstants()));
        }
        if (rawType.isRecord()) {
            return recordSchema(rawType);
        }
        return switch (rawType.getSimpleName()) {
            case "Object" -> type("object");
            case "String" -> type("string");
            case "int", "Integer", "long", "Long" -> type("integer");
            case "double", "Double" -> type("number");
            case "boolean", "Boolean" -> type("boolean");
            default -> throw new IllegalArgumentException("unsupported type in a view: " + rawType);
        };
    }

    private Map<String, Object> generic(ParameterizedType type) {
        Type[] arguments = type.getActualTypeArguments();
        return switch (((Class<?>) type.getRawType()).getSimpleName()) {
            case "List", "Set" -> array(of(arguments[0]));
            case "Map" -> map(of(arguments[1]));
            case "Optional" -> Map.of("anyOf", List.of(of(arguments[0]), type("null")));
            default -> throw new IllegalArgumentException("unsupported type in a view: " + type);
        };
    }

    private Map<String, Object> recordSchema(Class<?> view) {
        String shortName = view.getSimpleName().replaceFirst("View$", "");
        String name = predefined.containsKey(shortName) ? view.getSimpleName() : shortName;
        Class<?> existing = views.putIfAbsent(name, view);
        if (existing != null && existing != view) {
            throw new IllegalArgumentException("two views are called " + name);
        }
        if (existing == null) {

            Map<String, Object> properties = properties(view);
            components.put(name, JsonSchema.object(properties, List.copyOf(properties.keySet())));
        }
        return reference(name);
    }

    private Map<String, Object> properties(Class<?> view) {
        Map<String, Object> properties = new LinkedHashMap<>();
        for (RecordComponent component : view.getRecordComponents()) {
            String name = ViewJson.fieldName(component);
            ConfigShape part = component.getAnnotation(ConfigShape.class);
            if (component.getAccessor().isAnnotationPresent(JsonUnwrapped.class)) {
                properties.putAll(properties(component.getType()));
            } else {
                properties.put(name, part == null ? of(component.getGenericType()) : config(part.value()));
            }
        }
        return properties;
    }

    private static Map<String, Object> array(Object items) {
        return type("array", "items", items);
    }

    private static Map<String, Object> map(Object values) {
        return type("object", "additionalProperties", values);
    }
}
