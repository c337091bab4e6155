package io.weir.config.schema;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/** An EDN keyword. The name does not include the colon, and JSON output shows it as a plain string. */
public record Keyword(String name) {
    @JsonValue
    @Override
    public String toString() {
        return name;
    }

    /** Returns the name of an enum constant's keyword: {@code LEAST_CONNECTIONS} is {@code least-connections}. */
    public static String nameOf(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
