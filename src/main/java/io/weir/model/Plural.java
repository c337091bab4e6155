package io.weir.model;

/** A number with its noun, for messages. */
public final class Plural {

    private Plural() {}

    /** Formats a count with a noun that forms its plural with s. */
    public static String of(long number, String one) {
        return of(number, one, one + "s");
    }

    /** Formats a count with its singular or plural, which can include a verb: {@code "flows were"}. */
    public static String of(long number, String one, String several) {
        return number + " " + (number == 1 ? one : several);
    }
}
