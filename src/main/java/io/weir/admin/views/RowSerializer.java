// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.views;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.PropertyNamingStrategies.KebabCaseStrategy;
import com.fasterxml.jackson.databind.SerializerProvider;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Writes a record as Jackson's default serializer does, but without reflection, which is slow without the C2 compiler.
 * Use this class if a response contains one such record per target. Then also add the record type to {@code
 * RowSerializerTest}.
 */
public abstract class RowSerializer<T extends Record> extends JsonSerializer<T> {

    private final SerializedString[] names;

    protected RowSerializer(Class<T> row) {
        this.names = Arrays.stream(row.getRecordComponents())
                .map(component -> new SerializedString(new KebabCaseStrategy().translate(component.getName())))
                .toArray(SerializedString[]::new);
    }

    /** Returns all components of the record, in the order of their declaration. */
    protected abstract Object[] components(T row);

    @Override
    public final void serialize(T row, JsonGenerator json, SerializerProvider provider) throws IOException {
        Object[] values = components(row);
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
