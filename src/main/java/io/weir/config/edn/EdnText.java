package io.weir.config.edn;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import us.bpsm.edn.parser.Parseable;
import us.bpsm.edn.util.CharClassify;

/** An input source for the edn-java scanner that also counts lines. The library's input sources do not count them. */
final class EdnText implements Parseable {

    /** The maximum token length. No valid file needs more, and the limit keeps huge numbers from slowing the parser. */
    private static final int MAX_TOKEN = 65_536;

    /** The maximum number of characters to scan when extracting a word or number for a syntax error message. */
    private static final int MAX_WORD = 100;

    private static final Pattern WITH_COMMAS = Pattern.compile("[0-9]{1,3}(?:,[0-9]{3})+(?![0-9])");

    /** Strings and keywords longer than this are left to the slower edn-java scanner. */
    private static final int MAX_PLAIN_LENGTH = 100;

    /** Any integer with this many digits fits into a long. */
    private static final int MAX_PLAIN_DIGITS = 18;

    /** Caches the interned name of each keyword. Interned strings are faster to compare with constants. */
    private final Map<String, String> names = new HashMap<>();

    private final String text;
    private int position;
    private int line = 1;
    private int tokenStart;
    private int tokenLine;

    EdnText(String text) {
        this.text = text;
    }

    boolean isAtEnd() {
        return position >= text.length();
    }

    /** Skips blanks and comments, so that {@link #line} is the line of the next token. */
    void beginToken() {
        boolean inComment = false;
        while (position < text.length()) {
            char next = text.charAt(position);
            if (inComment ? isLineEnd(next) : next == ';') {
                inComment = !inComment;
            } else if (!inComment && !CharClassify.isWhitespace(next)) {
                break;
            }
            tokenStart = position;
            read();
        }
        tokenStart = position;
        tokenLine = line;
    }

    /**
     * A fast path that avoids the slow edn-java scanner for nearly all tokens. Reads the current token if it is a plain
     * keyword, string or integer. Otherwise reads nothing and returns null.
     *
     * <p>A plain keyword has only lower-case letters and hyphens. A plain string has no escape sequences, tabs or line
     * breaks. A plain integer has no sign, suffix or leading zero.
     */
    @Nullable
    Edn plainToken() {
        char first = charAt(position);
        if (first == '"') {
            return plainString();
        }
        if (first == ':' && isLowerCase(charAt(position + 1))) {
            return plainKeyword();
        }
        return first != '0' && CharClassify.isDigit(first) ? plainInteger() : null;
    }

    private @Nullable Edn plainString() {
        int end = position + 1;
        char next = charAt(end);
        while (next >= ' ' && next != '"' && next != '\\' && end - position < MAX_PLAIN_LENGTH) {
            next = charAt(++end);
        }
        if (next != '"') {
            return null;
        }
        position = end + 1;
        return new Edn.Text(text.substring(tokenStart + 1, end), line);
    }

    private @Nullable Edn plainKeyword() {
        int end = position + 1;
        char next = charAt(end);
        while ((isLowerCase(next) || next == '-') && end - position < MAX_PLAIN_LENGTH) {
            next = charAt(++end);
        }
        if (!endsPlainToken(next)) {
            return null;
        }
        position = end;
        return new Edn.Word(names.computeIfAbsent(text.substring(tokenStart + 1, end), String::intern), line);
    }

    private @Nullable Edn plainInteger() {
        int end = position;
        long value = 0;
        while (CharClassify.isDigit(charAt(end)) && end - position < MAX_PLAIN_DIGITS) {
            value = 10 * value + charAt(end++) - '0';
        }
        if (!endsPlainToken(charAt(end))) {
            return null;
        }
        position = end;
        return new Edn.Int(value, line);
    }

    private static boolean isLowerCase(char character) {
        return character >= 'a' && character <= 'z';
    }

    private static boolean endsPlainToken(char next) {
        return next == ' ' || next == '}' || next == ']' || isLineEnd(next);
    }

    private char charAt(int index) {
        return index < text.length() ? text.charAt(index) : 0;
    }

    String token() {
        return text.substring(tokenStart, Math.min(position, text.length()));
    }

    String word() {
        int end = tokenStart;
        while (end < text.length()
                && end - tokenStart < MAX_WORD
                && " \t\r\n,;\"[]{}()".indexOf(text.charAt(end)) < 0) {
            end++;
        }
        return text.substring(tokenStart, end);
    }

    /** Detects a likely quoting mistake, such as the word {@code hi} in {@code "say "hi" now"}. */
    boolean isBetweenStrings() {
        int end = tokenStart + word().length();
        return tokenStart > 0 && text.charAt(tokenStart - 1) == '"' && end < text.length() && text.charAt(end) == '"';
    }

    boolean beginsLine() {
        int before = tokenStart - 1;
        while (before >= 0 && (text.charAt(before) == ' ' || text.charAt(before) == '\t')) {
            before--;
        }
        return before < 0 || isLineEnd(text.charAt(before));
    }

    Optional<String> numberWithCommas() {
        int start = tokenStart;
        while (start > 0 && tokenStart - start < MAX_WORD && isNumberCharacter(text.charAt(start - 1))) {
            start--;
        }
        if (start == tokenStart) {
            return Optional.empty();
        }
        Matcher number = WITH_COMMAS.matcher(text).region(start, Math.min(text.length(), start + MAX_WORD));
        return number.lookingAt() && number.end() > tokenStart ? Optional.of(number.group()) : Optional.empty();
    }

    private static boolean isNumberCharacter(char character) {
        return character == ',' || CharClassify.isDigit(character);
    }

    int line() {
        return line;
    }

    @Override
    public int read() {
        if (position >= text.length()) {
            position = text.length() + 1; // step past the end, so that unread() does not repeat the last character
            return END_OF_INPUT;
        }
        if (position - tokenStart > MAX_TOKEN) {
            throw new EdnReader.SyntaxException(
                    tokenLine, "a word or string is longer than " + MAX_TOKEN + " characters");
        }
        if (endsLine(position)) {
            line++;
        }
        return text.charAt(position++);
    }

    @Override
    public void unread(int character) {
        position--;
        if (position < text.length() && endsLine(position)) {
            line--;
        }
    }

    @Override
    public void close() {}

    private static boolean isLineEnd(char character) {
        return character == '\n' || character == '\r';
    }

    /** In a CR LF pair, only the LF ends the line. */
    private boolean endsLine(int index) {
        char character = text.charAt(index);
        return character == '\n' || (character == '\r' && !text.startsWith("\n", index + 1));
    }
}
