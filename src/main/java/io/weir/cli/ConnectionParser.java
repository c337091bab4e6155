// SPDX-License-Identifier: Apache-2.0
package io.weir.cli;

import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.SerializedString;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.admin.routes.ShortConnection;
import io.weir.admin.views.ViewJson;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Parses a page of connections from JSON, in the full or the compact format ({@link ShortConnection}). It follows the
 * same rules as {@link ViewReader}, but is twice as fast on a large listing, because it builds no JSON tree.
 */
public final class ConnectionParser {

    private static final SerializedString[] FIELDS = ViewJson.fieldNames(ConnectionView.class);

    /** The maximum number of values in a {@link ShortConnection}'s JSON array, not counting {@code baseIndex}. */
    private static final int SHORT_FIELDS = 8;

    private static final Protocol[] PROTOCOLS = Protocol.values();
    private static final Flow.State[] STATES = Flow.State.values();

    private ConnectionParser() {}

    public static List<ConnectionView> page(byte[] body) throws IOException {
        List<ConnectionView> rows = new ArrayList<>();
        try (JsonParser json = CliJson.parser(body)) {
            require(json, json.nextToken() == JsonToken.START_OBJECT);
            for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
                if (json.nextToken() == JsonToken.START_ARRAY && name.equals("connections")) {
                    while (json.nextToken() == JsonToken.START_OBJECT || json.isExpectedStartArrayToken()) {
                        rows.add(json.isExpectedStartArrayToken() ? shortForm(json, rows) : view(values(json)));
                    }
                    require(json, json.hasToken(JsonToken.END_ARRAY));
                } else {
                    json.skipChildren();
                }
            }
        }
        return rows;
    }

    private static void require(JsonParser json, boolean isExpected) throws JsonParseException {
        if (!isExpected) {
            throw new JsonParseException(json, "not a page of connections");
        }
    }

    /** Reads an object's values, in the order of {@link #FIELDS}. A value that is missing or null stays null. */
    private static @Nullable Object[] values(JsonParser json) throws IOException {
        @Nullable Object[] values = new Object[FIELDS.length];
        // Guess the next field's name: Jackson compares a name much faster than it decodes one.
        for (int expected = 0; ; expected = expected + 1 < FIELDS.length ? expected + 1 : 0) {
            if (!json.nextFieldName(FIELDS[expected])) {
                if (!json.hasToken(JsonToken.FIELD_NAME)) {
                    return values;
                }
                expected = Arrays.asList(FIELDS).indexOf(new SerializedString(json.currentName()));
            }
            JsonToken token = json.nextToken();
            if (expected < 0) {
                json.skipChildren();
            } else {
                values[expected] = value(json, token);
            }
        }
    }

    private static @Nullable Object value(JsonParser json, JsonToken token) throws IOException {
        if (token == JsonToken.VALUE_NULL || token.isStructStart()) {
            json.skipChildren();
            return null;
        }
        return token.isNumeric() ? (Object) json.getLongValue() : json.getText();
    }

    /** Parses a {@link ShortConnection} from a JSON array. Skips any extra values from a newer Weir version. */
    private static ConnectionView shortForm(JsonParser json, List<ConnectionView> rows) throws IOException {
        int index = json.nextIntValue(-1);
        require(json, index >= 0 && index < rows.size());
        @Nullable Object[] values = new Object[SHORT_FIELDS];
        int count = 0;
        for (JsonToken token = json.nextToken(); token != JsonToken.END_ARRAY; token = json.nextToken()) {
            Object value = value(json, token);
            if (count < values.length) {
                values[count++] = value;
            }
        }
        ConnectionView base = rows.get(index);
        return new ConnectionView(
                base.protocol(),
                values[0] instanceof String client ? client : "",
                base.vip(),
                base.proxy(),
                base.target(),
                text(values[3]),
                base.state(),
                values[1] instanceof Long age ? age : 0,
                values[2] instanceof Long idle ? idle : 0,
                base.helloRead(),
                base.sniRoute(),
                number(values[4]),
                number(values[5]),
                number(values[6]),
                number(values[7]));
    }

    @SuppressWarnings("NullAway") // an enum field is null if the JSON has an unknown value for it
    private static ConnectionView view(@Nullable Object[] values) {
        return new ConnectionView(
                constant(PROTOCOLS, values[0]),
                text(values[1]).orElse(""),
                text(values[2]).orElse(""),
                text(values[3]),
                text(values[4]),
                text(values[5]),
                constant(STATES, values[6]),
                values[7] instanceof Long age ? age : 0,
                values[8] instanceof Long idle ? idle : 0,
                "true".equals(values[9]),
                text(values[10]),
                number(values[11]),
                number(values[12]),
                number(values[13]),
                number(values[14]));
    }

    private static <E extends Enum<E>> @Nullable E constant(E[] constants, @Nullable Object value) {
        for (E constant : constants) {
            if (value instanceof String text && ViewJson.kebab(constant).equalsIgnoreCase(text)) {
                return constant;
            }
        }
        return null;
    }

    private static Optional<String> text(@Nullable Object value) {
        return value == null ? Optional.empty() : Optional.of(value.toString());
    }

    private static Optional<Long> number(@Nullable Object value) {
        return value instanceof Long number ? Optional.of(number) : Optional.empty();
    }
}
