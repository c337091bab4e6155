// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.admin.views.ViewJson;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Writes a connection as Jackson's default serializer does, but without reflection. A listing can have millions of
 * connections, and reflection is slow without the C2 compiler.
 */
public final class ConnectionSerializer extends JsonSerializer<ConnectionView> {

    private static final SerializedString[] NAMES = ViewJson.fieldNames(ConnectionView.class);

    @Override
    public void serialize(ConnectionView row, JsonGenerator json, SerializerProvider provider) throws IOException {
        json.writeStartObject();
        text(json, NAMES[0], ViewJson.kebab(row.protocol()));
        text(json, NAMES[1], row.client());
        text(json, NAMES[2], row.vip());
        text(json, NAMES[3], row.proxy().orElse(null));
        text(json, NAMES[4], row.target().orElse(null));
        text(json, NAMES[5], row.source().orElse(null));
        text(json, NAMES[6], ViewJson.kebab(row.state()));
        number(json, NAMES[7], row.ageSec());
        number(json, NAMES[8], row.idleSec());
        json.writeFieldName(NAMES[9]);
        json.writeBoolean(row.helloRead());
        text(json, NAMES[10], row.sniRoute().orElse(null));
        number(json, NAMES[11], row.packetsForward().orElse(null));
        number(json, NAMES[12], row.bytesForward().orElse(null));
        number(json, NAMES[13], row.packetsReverse().orElse(null));
        number(json, NAMES[14], row.bytesReverse().orElse(null));
        json.writeEndObject();
    }

    private static void text(JsonGenerator json, SerializedString name, @Nullable String value) throws IOException {
        json.writeFieldName(name);
        json.writeString(value); // writes a JSON null for null
    }

    private static void number(JsonGenerator json, SerializedString name, @Nullable Long value) throws IOException {
        json.writeFieldName(name);
        if (value == null) {
            json.writeNull();
        } else {
            json.writeNumber(value);
        }
    }
}
