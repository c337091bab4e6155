package io.weir.cli;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.weir.admin.views.ViewJson;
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
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reads the admin API's JSON into view records. The node may be older or newer than this program. Therefore unknown
 * fields are ignored, missing fields become empty, zero or false, and missing or unknown enum constants become null.
 */
public final class ViewReader {

    /** Converts a JSON value. A reader is chosen once per type, because reflection for each value would be slow. */
    private interface Reader {
        @Nullable
        Object read(JsonNode json);
    }

    /** How to build a record from a JSON object: its constructor, and one reader for each of its components. */
    private record RecordType(Constructor<?> constructor, List<Reader> components) {}

    private static final Map<Class<?>, RecordType> RECORDS = new ConcurrentHashMap<>();

    private ViewReader() {}

    public static <T extends Record> T read(JsonNode object, Class<T> view) {
        RecordType type = RECORDS.computeIfAbsent(view, ViewReader::inspect);
        Object[] values = new Object[type.components().size()];
        for (int i = 0; i < values.length; i++) {
            values[i] = type.components().get(i).read(object);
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
        List<Reader> components = new ArrayList<>();
        List<Class<?>> classes = new ArrayList<>();
        for (RecordComponent component : view.getRecordComponents()) {
            boolean unwrapped = component.getAccessor().isAnnotationPresent(JsonUnwrapped.class);
            String key = kebab.translate(component.getName()).intern(); // lookups are faster: Jackson interns its keys
            Reader value = reader(component.getGenericType());
            components.add(unwrapped ? value : object -> value.read(object.path(key)));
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

    private static Reader reader(Type type) {
        if (type instanceof ParameterizedType generic) {
            return containerReader(generic);
        }
        Class<?> plain = type instanceof Class<?> known ? known : JsonNode.class;
        if (plain.isRecord()) {
            return json -> read(json, plain.asSubclass(Record.class));
        }
        if (plain.isEnum()) {
            Map<String, Object> constants = Arrays.stream(plain.getEnumConstants())
                    .collect(Collectors.toMap(constant -> ViewJson.kebab((Enum<?>) constant), constant -> constant));
            return json -> constants.get(json.asText().toLowerCase(Locale.ROOT).replace('_', '-'));
        }
        return switch (plain.getName()) {
            case "java.lang.String" -> json -> json.asText("");
            case "boolean", "java.lang.Boolean" -> JsonNode::asBoolean;
            case "int", "java.lang.Integer" -> JsonNode::asInt;
            case "long", "java.lang.Long" -> JsonNode::asLong;
            case "double", "java.lang.Double" -> JsonNode::asDouble;
            default -> json -> json;
        };
    }

    private static Reader containerReader(ParameterizedType type) {
        Reader element = reader(List.of(type.getActualTypeArguments()).getLast());
        if (type.getRawType().equals(Optional.class)) {
            return json ->
                    json.isNull() || json.isMissingNode() ? Optional.empty() : Optional.ofNullable(element.read(json));
        }
        if (type.getRawType().equals(Map.class)) {
            return json -> {
                Map<String, Object> map = new LinkedHashMap<>();
                json.forEachEntry((key, value) -> map.put(key, element.read(value)));
                return map;
            };
        }
        return json -> json.valueStream().map(element::read).collect(Collectors.toCollection(ArrayList::new));
    }
}
