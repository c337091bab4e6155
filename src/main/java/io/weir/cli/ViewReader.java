package io.weir.cli;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.weir.admin.views.ViewJson;
import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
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

        default @Nullable Object parse(JsonParser parser) throws IOException {
            return read(CliJson.tree(parser));
        }
    }

    /** @param key the name of the JSON field; null if the record component is {@code @JsonUnwrapped} */
    private record Component(@Nullable SerializedString key, Reader reader) {}

    private record RecordReader(Constructor<?> constructor, Component[] components, Map<String, Integer> positions)
            implements Reader {

        @Override
        public Object read(JsonNode object) {
            return create(new Object[components.length], object);
        }

        @Override
        public Object parse(JsonParser parser) throws IOException {
            if (!parser.isExpectedStartObjectToken() || positions.size() < components.length) {
                return read(CliJson.tree(parser));
            }
            Object[] values = new Object[components.length];
            // Expect the JSON fields in the record's declaration order. A correct guess saves a map lookup.
            int next = 0;
            while (true) {
                boolean isNext = parser.nextFieldName(Objects.requireNonNull(components[next].key));
                if (parser.hasToken(JsonToken.END_OBJECT)) {
                    return create(values, MissingNode.getInstance());
                }
                int position = isNext ? next : positions.getOrDefault(parser.currentName(), -1);
                parser.nextToken();
                if (position < 0) {
                    parser.skipChildren();
                } else {
                    values[position] = components[position].reader.parse(parser);
                    next = (position + 1) % components.length;
                }
            }
        }

        /** Fills the null elements of {@code values} from the JSON object, and then calls the record's constructor. */
        private Object create(Object[] values, JsonNode object) {
            for (int i = 0; i < values.length; i++) {
                if (values[i] == null) {
                    SerializedString key = components[i].key;
                    values[i] = components[i].reader.read(key == null ? object : object.path(key.getValue()));
                }
            }
            try {
                return constructor.newInstance(values);
            } catch (ReflectiveOperationException failed) {
                String view = constructor.getDeclaringClass().getSimpleName();
                throw new IllegalStateException("cannot read the node's response as " + view, failed);
            }
        }
    }

    /** Reads a nested record. Its class is inspected only on first use, because reflection is slow. */
    private record NestedReader(Class<?> view) implements Reader {

        @Override
        public Object read(JsonNode object) {
            return recordReader(view).read(object);
        }

        @Override
        public Object parse(JsonParser parser) throws IOException {
            return recordReader(view).parse(parser);
        }
    }

    private record ListReader(Reader element) implements Reader {

        @Override
        public Object read(JsonNode array) {
            List<@Nullable Object> list = new ArrayList<>();
            for (JsonNode json : array) {
                list.add(element.read(json));
            }
            return list;
        }

        @Override
        public Object parse(JsonParser parser) throws IOException {
            if (!parser.isExpectedStartArrayToken()) {
                return read(CliJson.tree(parser));
            }
            List<@Nullable Object> list = new ArrayList<>();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                list.add(element.parse(parser));
            }
            return list;
        }
    }

    private static final Map<Class<?>, RecordReader> RECORDS = new ConcurrentHashMap<>();

    private ViewReader() {}

    public static <T extends Record> T read(JsonNode object, Class<T> view) {
        return view.cast(recordReader(view).read(object));
    }

    public static <T extends Record> T parse(JsonParser parser, Class<T> view) throws IOException {
        return view.cast(recordReader(view).parse(parser));
    }

    public static <T extends Record> CliJson.Decoder<List<T>> listOf(Class<T> view, Predicate<T> filter) {
        return parser -> {
            if (!parser.isExpectedStartArrayToken()) {
                throw new JsonParseException(parser, "expected an array");
            }
            List<T> found = new ArrayList<>();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                T element = parse(parser, view);
                if (filter.test(element)) {
                    found.add(element);
                }
            }
            return found;
        };
    }

    public static <T extends Record> List<T> list(JsonNode array, Class<T> view) {
        return array.valueStream().map(object -> read(object, view)).toList();
    }

    /** Filters a JSON array. The elements stay raw JSON, so that {@code --json} also prints unknown fields. */
    public static <T extends Record> JsonNode filter(JsonNode array, Class<T> view, Predicate<T> filter) {
        ArrayNode found = JsonNodeFactory.instance.arrayNode();
        array.valueStream().filter(object -> filter.test(read(object, view))).forEach(found::add);
        return found;
    }

    private static RecordReader recordReader(Class<?> view) {
        return RECORDS.computeIfAbsent(view, ViewReader::inspect);
    }

    private static RecordReader inspect(Class<?> view) {
        List<Component> components = new ArrayList<>();
        Map<String, Integer> positions = new HashMap<>();
        List<Class<?>> classes = new ArrayList<>();
        for (RecordComponent component : view.getRecordComponents()) {
            boolean unwrapped = component.getAccessor().isAnnotationPresent(JsonUnwrapped.class);
            // Jackson interns the field names that it parses. Interning our keys too makes comparisons faster.
            String key = ViewJson.fieldName(component).intern();
            if (!unwrapped) {
                positions.put(key, components.size());
            }
            components.add(
                    new Component(unwrapped ? null : new SerializedString(key), reader(component.getGenericType())));
            classes.add(component.getType());
        }
        try {
            Constructor<?> constructor = view.getDeclaredConstructor(classes.toArray(Class<?>[]::new));
            constructor.setAccessible(true);
            return new RecordReader(constructor, components.toArray(Component[]::new), positions);
        } catch (NoSuchMethodException impossible) { // every record has its canonical constructor
            throw new AssertionError(impossible);
        }
    }

    private static Reader reader(Type type) {
        if (type instanceof ParameterizedType generic) {
            return containerReader(generic);
        }
        Class<?> rawType = type instanceof Class<?> known ? known : JsonNode.class;
        if (rawType.isRecord()) {
            return new NestedReader(rawType);
        }
        if (rawType.isEnum()) {
            Map<String, Object> constants = Arrays.stream(rawType.getEnumConstants())
                    .collect(Collectors.toMap(constant -> ViewJson.kebab((Enum<?>) constant), constant -> constant));
            return json -> {
                Object constant = constants.get(json.asText());
                return constant != null
                        ? constant
                        : constants.get(json.asText().toLowerCase(Locale.ROOT).replace('_', '-'));
            };
        }
        return switch (rawType.getName()) {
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
        return new ListReader(element);
    }
}
