// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.admin.views.ViewJson;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes a connection as Jackson's default serializer does, but without reflection. A listing can have millions of
 * connections, and reflection is slow without the C2 compiler.
 */
public final class ConnectionSerializer extends JsonSerializer<ConnectionView> {

    private static final SerializedString PROTOCOL = new SerializedString("protocol");
    private static final SerializedString CLIENT = new SerializedString("client");
    private static final SerializedString VIP = new SerializedString("vip");
    private static final SerializedString PROXY = new SerializedString("proxy");
    private static final SerializedString TARGET = new SerializedString("target");
    private static final SerializedString SOURCE = new SerializedString("source");
    private static final SerializedString STATE = new SerializedString("state");
    private static final SerializedString AGE_SEC = new SerializedString("age-sec");
    private static final SerializedString IDLE_SEC = new SerializedString("idle-sec");
    private static final SerializedString HELLO_READ = new SerializedString("hello-read");
    private static final SerializedString SNI_ROUTE = new SerializedString("sni-route");
    private static final SerializedString PACKETS_FORWARD = new SerializedString("packets-forward");
    private static final SerializedString BYTES_FORWARD = new SerializedString("bytes-forward");
    private static final SerializedString PACKETS_REVERSE = new SerializedString("packets-reverse");
    private static final SerializedString BYTES_REVERSE = new SerializedString("bytes-reverse");

    /** The names of a connection's fields, in the order of the components of {@link ConnectionView}. */
    public static final List<SerializedString> FIELDS = List.of(
            PROTOCOL,
            CLIENT,
            VIP,
            PROXY,
            TARGET,
            SOURCE,
            STATE,
            AGE_SEC,
            IDLE_SEC,
            HELLO_READ,
            SNI_ROUTE,
            PACKETS_FORWARD,
            BYTES_FORWARD,
            PACKETS_REVERSE,
            BYTES_REVERSE);

    @Override
    public void serialize(ConnectionView row, JsonGenerator json, SerializerProvider provider) throws IOException {
        json.writeStartObject();
        text(json, PROTOCOL, ViewJson.kebab(row.protocol()));
        text(json, CLIENT, row.client());
        text(json, VIP, row.vip());
        text(json, PROXY, row.proxy().orElse(null));
        text(json, TARGET, row.target().orElse(null));
        text(json, SOURCE, row.source().orElse(null));
        text(json, STATE, ViewJson.kebab(row.state()));
        number(json, AGE_SEC, row.ageSec());
        number(json, IDLE_SEC, row.idleSec());
        json.writeFieldName(HELLO_READ);
        json.writeBoolean(row.helloRead());
        text(json, SNI_ROUTE, row.sniRoute().orElse(null));
        number(json, PACKETS_FORWARD, row.packetsForward().orElse(null));
        number(json, BYTES_FORWARD, row.bytesForward().orElse(null));
        number(json, PACKETS_REVERSE, row.packetsReverse().orElse(null));
        number(json, BYTES_REVERSE, row.bytesReverse().orElse(null));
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
