package io.weir.cli;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.SerializationFeature;
import io.weir.admin.views.ViewJson;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/** Writes and reads JSON. Field names are in kebab case, as in the configuration file. */
public final class CliJson {

    private static final ObjectMapper MAPPER = ViewJson.mapper(new JsonFactory())
            .enable(SerializationFeature.INDENT_OUTPUT)
            .build();

    /** Parses a large response without building its JSON tree. */
    public interface BodyReader {
        void read(byte[] body) throws IOException;
    }

    private CliJson() {}

    public static String write(Object view) {
        try {
            return MAPPER.writeValueAsString(view);
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException("cannot write as JSON: " + view, e);
        }
    }

    /** Writes a value on one line. */
    public static String line(Object view) {
        return MAPPER.valueToTree(view).toString();
    }

    public static Map<?, ?> map(JsonNode object) {
        return MAPPER.convertValue(object, Map.class);
    }

    public static JsonNode read(byte[] text) throws IOException {
        return MAPPER.readTree(text);
    }

    static JsonParser parser(byte[] text) throws IOException {
        return MAPPER.createParser(text);
    }

    /** Visits the elements of the array at a JSON pointer, without building the tree of the whole text. */
    public static void forEach(byte[] text, String pointer, Consumer<JsonNode> visitor) throws IOException {
        ObjectReader reader = MAPPER.readerFor(JsonNode.class);
        try (MappingIterator<JsonNode> elements = (pointer.isEmpty() ? reader : reader.at(pointer)).readValues(text)) {
            while (elements.hasNextValue()) {
                visitor.accept(elements.nextValue());
            }
        }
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
