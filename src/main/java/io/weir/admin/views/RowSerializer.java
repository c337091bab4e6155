// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.views;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Writes a record as Jackson would, but without reflection. Reflection is slow without the C2 JIT compiler. */
public final class RowSerializer extends JsonSerializer<RowSerializer.Row> {

    /**
     * A record that is serialized without reflection. Add each implementation to {@code RowSerializerTest}, which
     * compares its JSON with Jackson's.
     */
    @JsonSerialize(using = RowSerializer.class)
    public interface Row {
        /** Returns all components of the record, in the order of their declaration. */
        Object[] components();
    }

    private static final ClassValue<SerializedString[]> NAMES = new ClassValue<>() {
        @Override
        protected SerializedString[] computeValue(Class<?> row) {
            return ViewJson.fieldNames(row);
        }
    };

    @Override
    public void serialize(Row row, JsonGenerator json, SerializerProvider provider) throws IOException {
        SerializedString[] names = NAMES.get(row.getClass());
        Object[] values = row.components();
        json.writeStartObject();
        for (int i = 0; i < names.length; i++) {
            json.writeFieldName(names[i]);
            write(values[i], json, provider);
        }
        json.writeEndObject();
    }

    /** Uses instanceof instead of a switch on types, because such a switch is slow without the C2 compiler. */
    private static void write(Object value, JsonGenerator json, SerializerProvider provider) throws IOException {
        if (value instanceof String text) {
            json.writeString(text);
        } else if (value instanceof Optional<?> optional) {
            if (optional.isPresent()) {
                write(optional.get(), json, provider);
            } else {
                json.writeNull();
            }
        } else if (value instanceof Long number) {
            json.writeNumber(number);
        } else if (value instanceof Integer number) {
            json.writeNumber(number);
        } else if (value instanceof Boolean flag) {
            json.writeBoolean(flag);
        } else if (value instanceof Enum<?> constant) {
            json.writeString(ViewJson.kebab(constant));
        } else if (value instanceof List<?> list && list.isEmpty()) {
            json.writeStartArray();
            json.writeEndArray();
        } else {
            provider.defaultSerializeValue(value, json);
        }
    }
}
