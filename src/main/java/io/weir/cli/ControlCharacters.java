package io.weir.cli;

import java.util.regex.Pattern;

/** Replaces control characters in foreign text, so that it cannot send escape sequences to the terminal. */
public final class ControlCharacters {

    private static final Pattern CONTROL = Pattern.compile("\\p{Cc}");
    private static final Pattern CONTROL_IN_LINES = Pattern.compile("[\\p{Cc}&&[^\n\t]]");
    private static final String REPLACEMENT = "\ufffd";

    private ControlCharacters() {}

    public static String replaceAll(String text) {
        for (int i = 0; i < text.length(); i++) { // the pattern is slow, and tables have millions of cells
            if (Character.isISOControl(text.charAt(i))) {
                return CONTROL.matcher(text).replaceAll(REPLACEMENT);
            }
        }
        return text;
    }

    public static String replaceInLines(String text) {
        return CONTROL_IN_LINES.matcher(text).replaceAll(REPLACEMENT);
    }
}
