package io.weir.config.schema;

/** An EDN keyword. The name does not include the colon, and JSON output shows it as a plain string. */
public record Keyword(String name) {
    @Override
    public String toString() {
        return name;
    }

    static Keyword of(Enum<?> constant) {
        return new Keyword(EnumKeywords.of(constant));
    }
}
