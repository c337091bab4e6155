package io.weir.config.schema;

/** A keyword; its name is kept without the colon, which is also how JSON shows it. */
public record Keyword(String name) {
    @Override
    public String toString() {
        return name;
    }

    static Keyword of(Enum<?> constant) {
        return new Keyword(EnumKeywords.of(constant));
    }
}
