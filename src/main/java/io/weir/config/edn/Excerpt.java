package io.weir.config.edn;

/** Makes text from a file safe for an error message: one line, printable and short. */
public final class Excerpt {

    private static final int MAX_LENGTH = 60;
    private static final int MAX_MESSAGE = 200;

    private Excerpt() {}

    public static String of(String text) {
        return of(text, MAX_LENGTH);
    }

    public static String of(Exception error) {
        return message(String.valueOf(error.getMessage()));
    }

    static String message(String text) {
        return of(text, MAX_MESSAGE);
    }

    private static String of(String text, int maxLength) {
        StringBuilder result = new StringBuilder();
        text.codePoints().limit(maxLength).forEach(character -> result.append(printable(character)));
        return text.codePointCount(0, text.length()) > maxLength ? result + "…" : result.toString();
    }

    private static String printable(int character) {
        int type = Character.getType(character);
        boolean invisible = type == Character.CONTROL
                || type == Character.FORMAT
                || type == Character.SURROGATE
                || type == Character.LINE_SEPARATOR
                || type == Character.PARAGRAPH_SEPARATOR;
        return invisible ? String.format("\\u%04x", character) : Character.toString(character);
    }
}
