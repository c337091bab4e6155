package io.weir.cli;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.HexFormat;
import java.util.regex.Pattern;

/** Replaces control characters in untrusted text, so that the text cannot send escape sequences to the terminal. */
public final class ControlCharacters {

    private static final Pattern CONTROL_IN_LINES = Pattern.compile("[\\p{Cc}&&[^\n\t]]");
    private static final char REPLACEMENT = '\ufffd';

    private ControlCharacters() {}

    public static String replaceAll(String text) {
        char[] characters = text.toCharArray();
        int first = indexOfControl(characters, 0, characters.length);
        for (int i = first; i < characters.length; i = indexOfControl(characters, i + 1, characters.length)) {
            characters[i] = REPLACEMENT;
        }
        return first == characters.length ? text : new String(characters);
    }

    /** Returns {@code end} if the range has no control character. */
    private static int indexOfControl(char[] text, int start, int end) {
        for (int i = start; i < end; i++) {
            char character = text[i];
            // The range test is redundant, but it makes the loop faster when the JVM runs without the C2 compiler.
            if ((character < ' ' || character > '~') && Character.isISOControl(character)) {
                return i;
            }
        }
        return end;
    }

    public static String replaceInLines(String text) {
        return CONTROL_IN_LINES.matcher(text).replaceAll(String.valueOf(REPLACEMENT));
    }

    public static String escape(String text) {
        StringWriter escaped = new StringWriter();
        escaping(new PrintWriter(escaped)).write(text);
        return escaped.toString();
    }

    /**
     * Returns a writer that replaces control characters with Unicode escapes. Line feeds and tabs are not replaced. EDN
     * and JSON strings accept these escapes, so a printed configuration can be read back.
     */
    public static PrintWriter escaping(PrintWriter out) {
        return new PrintWriter(out, true) {
            @Override
            public void write(int character) {
                write(String.valueOf((char) character));
            }

            @Override
            public void write(String text, int offset, int length) {
                write(text.toCharArray(), offset, length);
            }

            @Override
            public void write(char[] text, int offset, int length) {
                int written = offset;
                int end = offset + length;
                for (int i = indexOfControl(text, offset, end); i < end; i = indexOfControl(text, i + 1, end)) {
                    if (text[i] != '\n' && text[i] != '\t') {
                        super.write(text, written, i - written);
                        write("\\u" + HexFormat.of().toHexDigits(text[i]));
                        written = i + 1;
                    }
                }
                super.write(text, written, end - written);
            }
        };
    }
}
