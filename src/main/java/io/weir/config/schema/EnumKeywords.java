package io.weir.config.schema;

import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;

/** Names enum constants as keywords: {@code LEAST_CONNECTIONS} is {@code :least-connections}. */
public final class EnumKeywords {

    private EnumKeywords() {}

    public static String of(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Maps each keyword to its enum constant, in declaration order. Error messages list the keywords in this order. */
    static <E extends Enum<E>> Map<String, E> of(Class<E> type) {
        Map<String, E> words = new LinkedHashMap<>();
        EnumSet.allOf(type).forEach(constant -> words.put(of(constant), constant));
        return words;
    }
}
