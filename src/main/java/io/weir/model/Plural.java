package io.weir.model;

/** A number with its noun, for messages. */
public final class Plural {

    private Plural() {}

    /** For a noun whose plural ends in s. */
    public static String of(long number, String one) {
        return of(number, one, one + "s");
    }

    /** The words can include a verb: {@code "flow was"}, {@code "flows were"}. */
    public static String of(long number, String one, String several) {
        return number + " " + (number == 1 ? one : several);
    }
}
