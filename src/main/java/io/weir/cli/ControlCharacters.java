package io.weir.cli;

import java.io.PrintWriter;
import java.util.HexFormat;
import java.util.regex.Pattern;

/** Replaces control characters in untrusted text, so that the text cannot send escape sequences to the terminal. */
public final class ControlCharacters {

    private static final Pattern CONTROL = Pattern.compile("\\p{Cc}");
    private static final Pattern CONTROL_IN_LINES = Pattern.compile("[\\p{Cc}&&[^\n\t]]");
    private static final String REPLACEMENT = "\ufffd";

    private ControlCharacters() {}

    public static String replaceAll(String text) {
        for (char next : text.toCharArray()) { // scan before using the slow regex: tables can have millions of cells
            if (Character.isISOControl(next)) {
                return CONTROL.matcher(text).replaceAll(REPLACEMENT);
            }
        }
        return text;
    }

    public static String replaceInLines(String text) {
        return CONTROL_IN_LINES.matcher(text).replaceAll(REPLACEMENT);
    }

    /**
     * Writes control characters other than line feeds and tabs as Unicode escapes. EDN and JSON strings accept these
     * escapes, so a printed configuration can be read back.
     */
    public static String escape(String text) {
        StringBuilder escaped = new StringBuilder();
        int copied = 0;
        char[] characters = text.toCharArray(); // several times as fast as charAt without the C2 JIT
        for (int i = 0; i < characters.length; i++) {
            char next = characters[i];
            if (Character.isISOControl(next) && next != '\n' && next != '\t') {
                escaped.append(text, copied, i)
                        .append("\\u")
                        .append(HexFormat.of().toHexDigits(next));
                copied = i + 1;
            }
        }
        return copied == 0 ? text : escaped.append(text, copied, text.length()).toString();
    }

    /** A writer that applies {@link #escape} to its output. */
    public static PrintWriter escaping(PrintWriter out) {
        return new PrintWriter(out, true) {
            @Override
            public void write(int character) {
                write(String.valueOf((char) character));
            }

            @Override
            public void write(char[] text, int offset, int length) {
                write(new String(text, offset, length));
            }

            @Override
            public void write(String text, int offset, int length) {
                String escaped = escape(text.substring(offset, offset + length));
                super.write(escaped, 0, escaped.length());
            }
        };
    }
}
