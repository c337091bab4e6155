package io.weir.model;

public final class Plural {

    private Plural() {}

    public static String of(long number, String one) {
        return of(number, one, one + "s");
    }

    /** Formats a count with the singular or plural text. The text may include a verb, as in {@code "2 flows were"}. */
    public static String of(long number, String one, String several) {
        return number + " " + (number == 1 ? one : several);
    }
}
