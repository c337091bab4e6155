package io.weir.admin.openapi;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.routes.Shape;
import io.weir.admin.views.ApiJson;
import io.weir.admin.views.ConfigShape;
import io.weir.admin.views.ViewJson;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/** Generates the JSON schemas (draft 2020-12, as in OpenAPI 3.1) of request and response types. */
final class Schemas {

    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;
    private static final PropertyNamingStrategies.KebabCaseStrategy KEBAB =
            new PropertyNamingStrategies.KebabCaseStrategy();

    /** The predefined schemas, which are not derived from a Java record: the configuration and some request bodies. */
    private final ObjectNode written = requests();

    private final Map<String, JsonNode> components = new TreeMap<>();
    private final Map<String, Class<?>> views = new HashMap<>();

    /** @param configuration the configuration's schemas by name, from {@link io.weir.config.ConfigSchemas#all} */
    Schemas(Map<String, Object> configuration) {
        configuration.forEach((name, schema) -> written.set(name, ApiJson.node(schema)));
    }

    private static ObjectNode requests() {
        try (InputStream resource = Objects.requireNonNull(
                Schemas.class.getResourceAsStream("request-schemas.json"), "missing resource request-schemas.json")) {
            return new ObjectMapper().readValue(resource, ObjectNode.class);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The named schemas that were used so far. */
    ObjectNode components() {
        ObjectNode all = NODES.objectNode();
        components.forEach(all::set);
        return all;
    }

    ObjectNode of(Shape shape) {
        return switch (shape) {
            case Shape.OfType(Type type) -> of(type);
            case Shape.Config(String name) -> config(name);
            case Shape.ListOf(Shape item) -> array(of(item));
            case Shape.MapOf(Shape value) -> map(of(value));
            case Shape.Events(Shape data) -> of(data);
            case Shape.Anything _ -> type("object");
        };
    }

    private ObjectNode config(String name) {
        // Add all predefined schemas, not only the requested one, because they refer to each other.
        written.properties().forEach(part -> components.putIfAbsent(part.getKey(), part.getValue()));
        if (!components.containsKey(name)) {
            throw new IllegalArgumentException("there is no schema for " + name);
        }
        return reference(name);
    }

    private ObjectNode of(Type type) {
        if (type instanceof ParameterizedType generic) {
            return generic(generic);
        }
        Class<?> plain = (Class<?>) type;
        if (plain == String.class) {
            return type("string");
        }
        if (plain == int.class || plain == long.class || plain == Integer.class || plain == Long.class) {
            return type("integer");
        }
        if (plain == double.class || plain == Double.class) {
            return type("number");
        }
        if (plain == boolean.class || plain == Boolean.class) {
            return type("boolean");
        }
        if (plain.isEnum()) {
            return constants(plain);
        }
        if (plain.isRecord()) {
            return named(plain);
        }
        throw new IllegalArgumentException("unsupported type in a view: " + plain);
    }

    private ObjectNode generic(ParameterizedType type) {
        Class<?> raw = (Class<?>) type.getRawType();
        Type[] arguments = type.getActualTypeArguments();
        if (Collection.class.isAssignableFrom(raw)) {
            return array(of(arguments[0]));
        }
        if (Map.class.isAssignableFrom(raw)) {
            return map(of(arguments[1]));
        }
        if (raw == Optional.class) {
            ObjectNode either = NODES.objectNode();
            either.putArray("anyOf").add(of(arguments[0])).add(type("null"));
            return either;
        }
        throw new IllegalArgumentException("unsupported type in a view: " + type);
    }

    private ObjectNode named(Class<?> view) {
        String name = name(view);
        Class<?> known = views.putIfAbsent(name, view);
        if (known != null && known != view) {
            throw new IllegalArgumentException("two views are called " + name);
        }
        if (known == null) {
            components.put(name, NODES.objectNode()); // a placeholder, in case the type refers to itself
            components.put(name, object(view));
        }
        return reference(name);
    }

    /** Names a record's schema: {@code ProxyView} becomes {@code Proxy}, unless a predefined schema has that name. */
    private String name(Class<?> view) {
        String shown = view.getSimpleName().replaceFirst("View$", "");
        return written.has(shown) ? view.getSimpleName() : shown;
    }

    private ObjectNode object(Class<?> view) {
        ObjectNode schema = type("object");
        ObjectNode properties = schema.putObject("properties");
        ArrayNode required = schema.putArray("required");
        for (RecordComponent component : view.getRecordComponents()) {
            String name = KEBAB.translate(component.getName());
            ConfigShape part = component.getAnnotation(ConfigShape.class);
            properties.set(name, part == null ? of(component.getGenericType()) : config(part.value()));
            required.add(name);
        }
        return schema.put("additionalProperties", false);
    }

    private static ObjectNode constants(Class<?> type) {
        ObjectNode schema = type("string");
        ArrayNode names = schema.putArray("enum");
        Arrays.stream(type.getEnumConstants()).forEach(constant -> names.add(ViewJson.kebab((Enum<?>) constant)));
        return schema;
    }

    private static ObjectNode array(JsonNode items) {
        return type("array").set("items", items);
    }

    private static ObjectNode map(JsonNode values) {
        return type("object").set("additionalProperties", values);
    }

    private static ObjectNode type(String name) {
        return NODES.objectNode().put("type", name);
    }

    private static ObjectNode reference(String name) {
        return NODES.objectNode().put("$ref", "#/components/schemas/" + name);
    }
}
