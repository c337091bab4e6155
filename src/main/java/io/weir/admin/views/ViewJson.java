package io.weir.admin.views;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The JSON form of view records, shared by the admin API and the command line. This class must not use the web server
 * or logging classes, because loading them would slow down every CLI command.
 */
public final class ViewJson {

    private static final Map<Enum<?>, String> KEBAB_NAMES = new ConcurrentHashMap<>();

    private ViewJson() {}

    public static JsonMapper.Builder mapper(JsonFactory factory) {
        return JsonMapper.builder(factory)
                .propertyNamingStrategy(PropertyNamingStrategies.KEBAB_CASE)
                .addModule(new SimpleModule()
                        .addSerializer(Optional.class, new ValueSerializer())
                        .addSerializer(Enum.class, new ValueSerializer()));
    }

    public static String fieldName(RecordComponent component) {
        return PropertyNamingStrategies.KebabCaseStrategy.INSTANCE.translate(component.getName());
    }

    /** Returns the JSON names of a record's components, in the order of their declaration. */
    public static SerializedString[] fieldNames(Class<?> view) {
        return Arrays.stream(view.getRecordComponents())
                .map(component -> new SerializedString(fieldName(component)))
                .toArray(SerializedString[]::new);
    }

    /** {@code HALF_OPEN} becomes {@code half-open}. */
    public static String kebab(Enum<?> constant) {
        return KEBAB_NAMES.computeIfAbsent(
                constant, key -> key.name().toLowerCase(Locale.ROOT).replace('_', '-'));
    }

    private static final class ValueSerializer extends JsonSerializer<Object> {
        @Override
        public void serialize(Object value, JsonGenerator json, SerializerProvider provider) throws IOException {
            if (value instanceof Optional<?> optional) {
                provider.defaultSerializeValue(optional.orElse(null), json);
            } else {
                json.writeString(kebab((Enum<?>) value));
            }
        }
    }
}
