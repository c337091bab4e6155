package io.weir.model;

/** Formats counts for messages, such as "1 flow" and "2 flows". */
public final class Plural {

    private Plural() {}

    public static String of(long number, String one) {
        return of(number, one, one + "s");
    }

    /** Formats a count with its singular or plural, which can include a verb: {@code "flows were"}. */
    public static String of(long number, String one, String several) {
        return number + " " + (number == 1 ? one : several);
    }
}
