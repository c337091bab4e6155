package io.weir.config.edn;

import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Explains common mistakes in EDN syntax: what is wrong, and what to write instead. */
public final class SyntaxHints {

    public static final String MISSING_QUOTE = "a string begins here and does not end on its line: is a quote missing?";

    /** The error for a string that spans lines. EDN allows such strings, but the cause is usually a missing quote. */
    static final String OPEN_STRING = "a string that does not end on its line";

    private static final String CURLY_QUOTES = "“”„‟«»″‶＂‘’‚‛′‵`";

    /** A regex that matches a common mistake, and the advice for it. The advice may refer to the first group as $1. */
    private record Mistake(String regex, String advice) {}

    private static final List<Mistake> MISTAKES = List.of(
            new Mistake("(?://|/\\*|--|<!--|#!|#$).*", "a comment begins with ;"),
            new Mistake("'([^']*)'?", "strings need double quotes: write \"$1\""),
            new Mistake("([0-9]+-[0-9]+)", "a range of ports is written in quotes: \"$1\""),
            new Mistake("([0-9]+(?:\\.[0-9]+){2,}\\S*)", "an address is written in quotes: \"$1\""),
            new Mistake("(:?[0-9A-Fa-f]*:[0-9A-Fa-f:.]*:\\S*)", "an address is written in quotes: \"$1\""),
            new Mistake("([0-9]+[0-9.]*)%", "numbers cannot contain %: write $1, or a fraction of 1 for a rate"),
            new Mistake(
                    "([0-9]+(?:\\.[0-9]+)?)[A-Za-zµ]+",
                    "numbers cannot have a unit: write $1, in the unit that the key names"),
            new Mistake(":", "a colon stands alone: write the key's name directly after it, as in :port 80"));

    private static final Pattern HEXADECIMAL = Pattern.compile("0[xX]([0-9A-Fa-f]{1,15})");
    private static final Pattern RATIO = Pattern.compile("([0-9]{1,9})/([0-9]{1,9})");
    private static final Pattern LEADING_ZERO = Pattern.compile("([+-]?)0+([0-9]+)");

    private static final Pattern JSON = Pattern.compile("[\\s\\[]*+\\{\\s*+(\"[^\"\\n]*+\"\\s*+:)");

    /** Matches a typical first line of YAML: a key followed by a colon, or the document marker "---". */
    private static final Pattern YAML = Pattern.compile("---|(?:- +)?+\"?[A-Za-z_][\\w.-]*+\"?:(?:\\s|$)");

    private static final Pattern COLOR_CODE = Pattern.compile("\\e\\[[0-9;]*+m");

    private SyntaxHints() {}

    static Optional<String> explain(String word) {
        return characterHint(word)
                .or(() -> numberHint(word))
                .or(() -> MISTAKES.stream()
                        .filter(mistake -> word.matches(mistake.regex()))
                        .findFirst()
                        .map(mistake -> Excerpt.message(word.replaceFirst(mistake.regex(), mistake.advice()))));
    }

    static Optional<String> leadingZero(String word) {
        Matcher zero = LEADING_ZERO.matcher(word);
        return zero.matches()
                ? Optional.of(word + " begins with a zero: write " + zero.group(1) + zero.group(2))
                : Optional.empty();
    }

    private static Optional<String> numberHint(String word) {
        Matcher hexadecimal = HEXADECIMAL.matcher(word);
        if (hexadecimal.matches()) {
            return Optional.of("numbers are decimal: write " + Long.parseLong(hexadecimal.group(1), 16));
        }
        Matcher ratio = RATIO.matcher(word);
        if (ratio.matches() && !ratio.group(2).matches("0+")) {
            double quotient = Double.parseDouble(ratio.group(1)) / Double.parseDouble(ratio.group(2));
            return Optional.of("a fraction is decimal: write " + quotient);
        }
        return word.matches("[0-9]+(?:_[0-9]+)+")
                ? Optional.of("numbers cannot contain underscores: write " + word.replace("_", ""))
                : leadingZero(word);
    }

    /** Returns advice if the token has a typographic quote, dash or space, e.g. one pasted from a web page. */
    private static Optional<String> characterHint(String word) {
        return word.codePoints()
                .filter(character -> character > 0x7f || character == '`')
                .mapToObj(SyntaxHints::characterHint)
                .flatMap(Optional::stream)
                .findFirst();
    }

    private static Optional<String> characterHint(int character) {
        String glyph = Character.toString(character);
        String name = " (" + String.format("U+%04X", character) + ")";
        if (CURLY_QUOTES.contains(glyph)) {
            return Optional.of("found the quote " + glyph + name + ": write straight quotes, as in \"web\"");
        }
        if (character == 0xa0 || character == 0x202f) {
            return Optional.of("found a non-breaking space" + name + ": replace it with a space");
        }
        if (Character.isSpaceChar(character)) {
            String unicodeName = String.valueOf(Character.getName(character)).toLowerCase(Locale.ROOT);
            return Optional.of("found the character " + unicodeName + name + ": replace it with a space");
        }
        if (Character.getType(character) == Character.FORMAT) {
            return Optional.of("found an invisible character" + name + ": delete it");
        }
        return Character.getType(character) == Character.DASH_PUNCTUATION || character == 0x2212
                ? Optional.of("found the dash " + glyph + name + ": write the hyphen -")
                : Optional.empty();
    }

    public static Optional<ConfigFinding> otherFormat(String text) {
        Matcher color = COLOR_CODE.matcher(text);
        if (color.find()) {
            String message = "found a terminal's color code (ESC [ … m): save the text without colors";
            return Optional.of(new ConfigFinding("", lineAt(text, color.start()), message));
        }
        Matcher json = JSON.matcher(text);
        if (json.lookingAt()) {
            return Optional.of(formatError(lineAt(text, json.start(1)), "JSON", "{\"name\": \"web\", \"port\": 80}"));
        }
        int line = 0;
        for (String content : (Iterable<String>) text.lines()::iterator) {
            line++;
            if (!content.isBlank() && !content.strip().startsWith("#")) {
                return YAML.matcher(content).lookingAt()
                        ? Optional.of(formatError(line, "YAML", "name: web"))
                        : Optional.empty();
            }
        }
        return Optional.empty();
    }

    /** Finds strings that are not closed on the line where they start. */
    public static Stream<ConfigFinding> missingQuotes(Edn value) {
        return switch (value) {
            case Edn.Other(String description, int line)
            when description.equals(OPEN_STRING) -> Stream.of(new ConfigFinding("", line, MISSING_QUOTE));
            case Edn.Vector vector -> vector.items().stream().flatMap(SyntaxHints::missingQuotes);
            case Edn.Table table ->
                table.entries().stream()
                        .flatMap(entry -> Stream.concat(missingQuotes(entry.key()), missingQuotes(entry.value())));
            default -> Stream.empty();
        };
    }

    private static int lineAt(String text, int index) {
        return 1 + (int) text.chars().limit(index).filter(next -> next == '\n').count();
    }

    private static ConfigFinding formatError(int line, String format, String example) {
        String advice = "write {:name \"web\" :port 80} where " + format + " has " + example;
        return new ConfigFinding("", line, "this looks like " + format + "; the configuration is EDN: " + advice);
    }
}
