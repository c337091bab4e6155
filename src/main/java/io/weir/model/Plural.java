package io.weir.model;

public final class Plural {

    private Plural() {}

    public static String of(long number, String singular) {
        return of(number, singular, singular + "s");
    }

    /** Formats a count with the singular or plural text. The text may include a verb, as in {@code "2 flows were"}. */
    public static String of(long number, String singular, String plural) {
        return number + " " + (number == 1 ? singular : plural);
    }
}
