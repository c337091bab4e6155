package io.weir.cli;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.lang.reflect.Constructor;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the admin API's JSON into view records. The node may be older or newer than this program. Therefore unknown
 * fields are ignored, missing fields become empty, zero or false, and missing or unknown enum constants become null.
 */
public final class ViewReader {

    /** @param key the JSON field name; empty if the component is a record annotated with {@link JsonUnwrapped} */
    private record Component(String key, Type type) {}

    private record RecordType(Constructor<?> constructor, List<Component> components) {}

    private static final Map<Class<?>, RecordType> RECORDS = new ConcurrentHashMap<>();

    private ViewReader() {}

    public static <T extends Record> T read(JsonNode object, Class<T> view) {
        RecordType type = RECORDS.computeIfAbsent(view, ViewReader::inspect);
        Object[] values = new Object[type.components().size()];
        for (int i = 0; i < values.length; i++) {
            Component component = type.components().get(i);
            values[i] = value(component.key().isEmpty() ? object : object.path(component.key()), component.type());
        }
        try {
            return view.cast(type.constructor().newInstance(values));
        } catch (ReflectiveOperationException failed) {
            throw new IllegalStateException("cannot read the node's response as " + view.getSimpleName(), failed);
        }
    }

    public static <T extends Record> List<T> list(JsonNode array, Class<T> view) {
        return array.valueStream().map(object -> read(object, view)).toList();
    }

    /** Filters a JSON array. Returns the original JSON elements, so that {@code --json} also prints unknown fields. */
    public static <T extends Record> JsonNode filter(JsonNode array, Class<T> view, Predicate<T> wanted) {
        return JsonNodeFactory.instance
                .arrayNode()
                .addAll(array.valueStream()
                        .filter(object -> wanted.test(read(object, view)))
                        .toList());
    }

    private static RecordType inspect(Class<?> view) {
        PropertyNamingStrategies.KebabCaseStrategy kebab = new PropertyNamingStrategies.KebabCaseStrategy();
        List<Component> components = new ArrayList<>();
        List<Class<?>> classes = new ArrayList<>();
        for (RecordComponent component : view.getRecordComponents()) {
            boolean unwrapped = component.getAccessor().isAnnotationPresent(JsonUnwrapped.class);
            components.add(
                    new Component(unwrapped ? "" : kebab.translate(component.getName()), component.getGenericType()));
            classes.add(component.getType());
        }
        try {
            Constructor<?> constructor = view.getDeclaredConstructor(classes.toArray(Class<?>[]::new));
            constructor.setAccessible(true);
            return new RecordType(constructor, components);
        } catch (NoSuchMethodException impossible) { // every record has its canonical constructor
            throw new AssertionError(impossible);
        }
    }

    private static @Nullable Object value(JsonNode json, Type type) {
        if (type instanceof ParameterizedType generic) {
            return container(json, generic);
        }
        Class<?> plain = (Class<?>) type;
        if (plain.isRecord()) {
            return read(json, plain.asSubclass(Record.class));
        }
        if (plain.isEnum()) {
            String name = json.asText().toUpperCase(Locale.ROOT).replace('-', '_');
            return Arrays.stream(plain.getEnumConstants())
                    .filter(constant -> ((Enum<?>) constant).name().equals(name))
                    .findFirst()
                    .orElse(null);
        }
        return switch (plain.getName()) {
            case "java.lang.String" -> json.asText("");
            case "boolean", "java.lang.Boolean" -> json.asBoolean();
            case "int", "java.lang.Integer" -> json.asInt();
            case "long", "java.lang.Long" -> json.asLong();
            case "double", "java.lang.Double" -> json.asDouble();
            default -> json;
        };
    }

    private static Object container(JsonNode json, ParameterizedType type) {
        Type[] arguments = type.getActualTypeArguments();
        if (type.getRawType().equals(Optional.class)) {
            return json.isNull() || json.isMissingNode()
                    ? Optional.empty()
                    : Optional.ofNullable(value(json, arguments[0]));
        }
        if (type.getRawType().equals(Map.class)) {
            Map<String, Object> map = new LinkedHashMap<>();
            json.forEachEntry((key, element) -> map.put(key, value(element, arguments[1])));
            return map;
        }
        List<Object> list = new ArrayList<>();
        json.forEach(element -> list.add(value(element, arguments[0])));
        return list;
    }
}
