package io.weir.admin.views;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.core.StreamWriteFeature;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.admin.HttpError;
import io.weir.model.Heap;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Writes response records as JSON with names in kebab-case, and parses requests into maps and lists. */
public final class ApiJson {

    /** The nesting limit for JSON. A valid configuration needs at most eight levels. */
    private static final int MAX_DEPTH = 32;

    private static final Pattern INTERNALS = Pattern.compile(
            " \\(for \\w+ starting at \\[Source.*|: enable `.*| \\(consider enabling `.*|, from `[^`]*`");

    private static final JsonFactory FACTORY = JsonFactory.builder()
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxNestingDepth(MAX_DEPTH)
                    .maxTokenCount(Heap.MAX_VALUES)
                    .build())
            .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
            .disable(StreamWriteFeature.AUTO_CLOSE_TARGET)
            .build();
    private static final ObjectMapper MAPPER = ViewJson.mapper(FACTORY).build();

    private ApiJson() {}

    public static byte[] bytes(Object view) {
        try {
            return MAPPER.writeValueAsBytes(view);
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException("cannot write as JSON: " + view.getClass(), e);
        }
    }

    public static void write(Object view, OutputStream out) throws IOException {
        MAPPER.writeValue(out, view);
    }

    public static Object parse(byte[] body) {
        try (JsonParser parser = MAPPER.createParser(body)) {
            return parseSingleValue(parser);
        } catch (JsonProcessingException e) {
            throw new HttpError(400, "malformed-json", "the body is not valid JSON: " + reason(e) + location(e));
        } catch (IOException e) {
            throw new HttpError(400, "malformed-json", "the body could not be read");
        }
    }

    private static Object parseSingleValue(JsonParser parser) throws IOException {
        try {
            if (parser.nextToken() == null) {
                throw new HttpError(400, "malformed-json", "the body is empty; send JSON");
            }
            Object value = parse(parser);
            if (parser.nextToken() != null) {
                throw new JsonParseException(
                        parser, "there is data after the value; send one value", parser.currentTokenLocation());
            }
            return value;
        } catch (StreamConstraintsException exceeded) {
            if (parser.currentTokenCount() > Heap.MAX_VALUES) {
                throw new HttpError(413, "body-too-large", "the body has " + Heap.TOO_MANY_VALUES);
            }
            throw exceeded;
        }
    }

    /**
     * Rewrites a Jackson error message to hide Jackson's internals and any quoted API key. Matches on the message text,
     * because different errors have the same exception type.
     */
    private static String reason(JsonProcessingException e) {
        String message = String.valueOf(e.getOriginalMessage());
        if (message.startsWith("Unrecognized token")) {
            return "strings need double quotes";
        }
        if (message.startsWith("Unexpected end-of-input")) {
            return "it ends too early; close each string and bracket";
        }

        if (message.contains("ALLOW_COMMENTS")) {
            return "JSON has no comments";
        }
        return INTERNALS.matcher(message).replaceAll("");
    }

    private static String location(JsonProcessingException e) {
        JsonLocation location = e.getLocation();
        return location == null ? "" : " (line " + location.getLineNr() + ", column " + location.getColumnNr() + ")";
    }

    private static Object parse(JsonParser parser) throws IOException {
        return switch (parser.currentToken()) {
            case START_OBJECT -> {
                Map<String, Object> map = LinkedHashMap.newLinkedHashMap(2);
                for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                    parser.nextToken();
                    map.put(name, parse(parser));
                }
                yield map;
            }
            case START_ARRAY -> {
                List<Object> list = new ArrayList<>(1);
                while (parser.nextToken() != JsonToken.END_ARRAY) {
                    list.add(parse(parser));
                }
                yield list;
            }
            case VALUE_STRING -> parser.getText();
            case VALUE_TRUE, VALUE_FALSE -> parser.getBooleanValue();
            case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> parser.getNumberValue();
            default -> Optional.empty();
        };
    }

    public static JsonNode node(Object tree) {
        return MAPPER.valueToTree(tree);
    }
}
