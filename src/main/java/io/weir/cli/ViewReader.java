package io.weir.cli;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.weir.admin.views.ViewJson;
import java.io.IOException;
import java.io.UncheckedIOException;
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

        /** @param json is at the first token of the value; for a missing field, at the end of the enclosing object */
        @Nullable
        Object read(JsonParser json) throws IOException;
    }

    private record Component(SerializedString key, boolean unwrapped, Reader reader) {}

    private record RecordType(Constructor<?> constructor, Component[] components, boolean hasUnwrapped) {}

    private static final Map<Class<?>, RecordType> RECORDS = new ConcurrentHashMap<>();

    private ViewReader() {}

    public static <T extends Record> T read(JsonNode object, Class<T> view) {
        try (JsonParser json = begin(object)) {
            return read(json, view);
        } catch (IOException impossible) { // the tree is in memory, and was valid JSON
            throw new UncheckedIOException(impossible);
        }
    }

    /** Reads the object at the parser's current token. For a large response, this is much faster than a tree. */
    public static <T extends Record> T read(JsonParser json, Class<T> view) throws IOException {
        RecordType type = RECORDS.computeIfAbsent(view, ViewReader::inspect);
        Object[] values =
                type.hasUnwrapped() ? valuesFromTree(tree(json), type.components()) : values(json, type.components());
        try {
            return view.cast(type.constructor().newInstance(values));
        } catch (ReflectiveOperationException failed) {
            throw new IllegalStateException("cannot read the node's response as " + view.getSimpleName(), failed);
        }
    }

    private static Object[] values(JsonParser json, Component[] components) throws IOException {
        Object[] values = new Object[components.length];
        if (!json.isExpectedStartObjectToken()) {
            json.skipChildren();
            return valuesFromTree(MissingNode.getInstance(), components);
        }
        int expected = 0;
        while (true) {
            // Fields usually come in the record's order, and the parser is faster if it is given the expected name.
            boolean isExpected = json.nextFieldName(components[expected].key());
            if (!json.hasToken(JsonToken.FIELD_NAME)) {
                break;
            }
            int index = isExpected ? expected : indexOf(json.currentName(), components);
            json.nextToken();
            if (index < 0) {
                json.skipChildren();
            } else {
                values[index] = components[index].reader().read(json);
                expected = Math.min(index + 1, components.length - 1);
            }
        }
        for (int i = 0; i < values.length; i++) {
            values[i] = values[i] == null ? components[i].reader().read(json) : values[i];
        }
        return values;
    }

    private static int indexOf(String key, Component[] components) {
        int index = components.length - 1;
        while (index >= 0 && !components[index].key().getValue().equals(key)) {
            index--;
        }
        return index;
    }

    /** Reads from a tree. An unwrapped component needs one, because it reads the same object again. */
    private static Object[] valuesFromTree(JsonNode object, Component[] components) throws IOException {
        Object[] values = new Object[components.length];
        for (int i = 0; i < values.length; i++) {
            Component component = components[i];
            JsonNode value =
                    component.unwrapped() ? object : object.path(component.key().getValue());
            values[i] = component.reader().read(begin(value));
        }
        return values;
    }

    private static JsonParser begin(JsonNode tree) throws IOException {
        JsonParser json = tree.traverse();
        json.nextToken();
        return json;
    }

    private static boolean isMissing(JsonParser json) {
        return json.hasToken(JsonToken.END_OBJECT) || json.hasToken(JsonToken.NOT_AVAILABLE);
    }

    private static JsonNode tree(JsonParser json) throws IOException {
        return isMissing(json) ? MissingNode.getInstance() : CliJson.read(json);
    }

    /** Reads the array at the parser's current token. */
    public static <T extends Record> List<T> list(JsonParser json, Class<T> view) throws IOException {
        return elements(json, element -> read(element, view)).stream()
                .map(view::cast)
                .toList();
    }

    private static List<@Nullable Object> elements(JsonParser json, Reader element) throws IOException {
        List<@Nullable Object> list = new ArrayList<>();
        if (json.isExpectedStartArrayToken()) {
            while (json.nextToken() != JsonToken.END_ARRAY) {
                list.add(element.read(json));
            }
        }
        json.skipChildren();
        return list;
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
            SerializedString key = new SerializedString(kebab.translate(component.getName()));
            components.add(new Component(key, unwrapped, reader(component.getGenericType())));
            classes.add(component.getType());
        }
        try {
            Constructor<?> constructor = view.getDeclaredConstructor(classes.toArray(Class<?>[]::new));
            constructor.setAccessible(true);
            return new RecordType(
                    constructor,
                    components.toArray(Component[]::new),
                    components.stream().anyMatch(Component::unwrapped));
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
            return json -> {
                String text = json.skipChildren().getValueAsString("");
                Object exact = constants.get(text);
                return exact != null
                        ? exact
                        : constants.get(text.toLowerCase(Locale.ROOT).replace('_', '-'));
            };
        }
        // skipChildren() skips an object or array that a newer node sends in place of a plain value.
        return switch (plain.getName()) {
            case "java.lang.String" -> json -> json.skipChildren().getValueAsString("");
            case "boolean", "java.lang.Boolean" -> json -> json.skipChildren().getValueAsBoolean();
            case "int", "java.lang.Integer" -> json -> (int) json.skipChildren().getValueAsLong();
            case "long", "java.lang.Long" -> json -> json.skipChildren().getValueAsLong();
            case "double", "java.lang.Double" -> json -> json.skipChildren().getValueAsDouble();
            default -> ViewReader::tree;
        };
    }

    private static Reader containerReader(ParameterizedType type) {
        Reader element = reader(List.of(type.getActualTypeArguments()).getLast());
        if (type.getRawType().equals(Optional.class)) {
            return json -> json.hasToken(JsonToken.VALUE_NULL) || isMissing(json)
                    ? Optional.empty()
                    : Optional.ofNullable(element.read(json));
        }
        if (type.getRawType().equals(Map.class)) {
            return json -> {
                Map<String, Object> map = new LinkedHashMap<>();
                for (Map.Entry<String, JsonNode> field : tree(json).properties()) {
                    map.put(field.getKey(), element.read(begin(field.getValue())));
                }
                return map;
            };
        }
        return json -> elements(json, element);
    }
}
