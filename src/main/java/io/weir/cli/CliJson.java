package io.weir.cli;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.views.ViewJson;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Optional;

/** Writes and reads JSON. Field names are in kebab case, as in the configuration file. */
public final class CliJson {

    private static final JsonFactory PARSERS = new JsonFactory();
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

    /** Creates the mapper only on first use, because creating it is slow and text output does not need it. */
    private static final class MapperHolder {
        static final ObjectMapper MAPPER = ViewJson.mapper(new JsonFactory())
                .enable(SerializationFeature.INDENT_OUTPUT)
                .build();
    }

    /** Converts the JSON value that starts at the parser's current token, and stops at the value's last token. */
    @FunctionalInterface
    public interface Decoder<T> {
        T parse(JsonParser parser) throws IOException;
    }

    private CliJson() {}

    public static String write(Object view) {
        try {
            return MapperHolder.MAPPER.writeValueAsString(view);
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException("cannot write as JSON: " + view, e);
        }
    }

    public static String line(Object view) {
        return MapperHolder.MAPPER.valueToTree(view).toString();
    }

    public static Map<?, ?> map(JsonNode object) {
        return MapperHolder.MAPPER.convertValue(object, Map.class);
    }

    public static JsonNode read(byte[] text) throws IOException {
        return read(new ByteArrayInputStream(text), CliJson::tree);
    }

    static JsonParser parser(byte[] text) throws IOException {
        return PARSERS.createParser(text);
    }

    /** Parses a JSON object or array without waiting for the end of the stream. Closes the stream. */
    public static <T> T read(InputStream text, Decoder<T> decoder) throws IOException {
        try (JsonParser parser = PARSERS.createParser(text)) {
            JsonToken first = parser.nextToken();
            if (first == null || !first.isStructStart()) {
                throw new JsonParseException(parser, "expected an object or an array");
            }
            return decoder.parse(parser);
        }
    }

    public static JsonNode tree(JsonParser parser) throws IOException {
        return switch (parser.currentToken()) {
            case START_OBJECT -> {
                ObjectNode object = NODES.objectNode();
                for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                    parser.nextToken();
                    object.set(name, tree(parser));
                }
                yield object;
            }
            case START_ARRAY -> {
                ArrayNode array = NODES.arrayNode();
                while (parser.nextToken() != JsonToken.END_ARRAY) {
                    array.add(tree(parser));
                }
                yield array;
            }
            case VALUE_STRING -> NODES.textNode(parser.getText());
            case VALUE_TRUE, VALUE_FALSE -> NODES.booleanNode(parser.getBooleanValue());
            case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT ->
                switch (parser.getNumberType()) {
                    case INT -> NODES.numberNode(parser.getIntValue());
                    case LONG -> NODES.numberNode(parser.getLongValue());
                    case BIG_INTEGER -> NODES.numberNode(parser.getBigIntegerValue());
                    default -> NODES.numberNode(parser.getDoubleValue());
                };
            default -> NODES.nullNode();
        };
    }

    /** Returns a top-level string field without parsing the rest; empty if it is missing or the JSON is invalid. */
    public static Optional<String> peek(byte[] text, String field) {
        try (JsonParser parser = parser(text)) {
            parser.nextToken();
            for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                if (name.equals(field)) {
                    return Optional.ofNullable(parser.nextTextValue());
                }
                parser.nextToken();
                parser.skipChildren();
            }
            return Optional.empty();
        } catch (IOException notJson) {
            return Optional.empty(); // the caller reports invalid JSON when it parses the whole text
        }
    }
}
