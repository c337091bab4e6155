package io.weir.config.edn;

import io.weir.model.Heap;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import us.bpsm.edn.EdnException;
import us.bpsm.edn.EdnSyntaxException;
import us.bpsm.edn.Keyword;
import us.bpsm.edn.Tag;
import us.bpsm.edn.parser.Scanner;
import us.bpsm.edn.parser.Scanners;
import us.bpsm.edn.parser.Token;
import us.bpsm.edn.util.CharClassify;

/**
 * Parses EDN text to a tree with line numbers. It uses only the scanner of edn-java, because the library's parser does
 * not keep line numbers, recurses without a limit, and evaluates tags.
 */
public final class EdnReader {

    /** The nesting limit. The deepest valid configuration has eight levels. */
    private static final int MAX_DEPTH = 32;

    private final EdnText text;
    private final int maxValues;
    private int valueCount;

    /** The line number of the first multi-line string, or 0 if there is none. */
    private int openStringLine;

    /** The previous token, if it was a keyword. Used to keep the values of secret settings out of error messages. */
    private String lastKey = "";

    /** The most recently read closing bracket, or the end of the input. */
    private Token closingToken = Token.END_OF_INPUT;

    private final Scanner scanner = Scanners.newScanner();

    private EdnReader(String text, int maxValues) {
        this.maxValues = maxValues;
        this.text = new EdnText(text);
    }

    public static Edn read(String text, int maxValues) {
        EdnReader reader = new EdnReader(text, maxValues);
        try {
            return reader.document();
        } catch (SyntaxException invalid) {
            // A string that spans lines probably lacks its closing quote. Report that instead of the follow-up error.
            throw reader.openStringLine > 0
                    ? new SyntaxException(reader.openStringLine, SyntaxHints.MISSING_QUOTE)
                    : invalid;
        }
    }

    public static final class SyntaxException extends RuntimeException {
        private static final long serialVersionUID = 1L;
        private final int line;

        SyntaxException(int line, String message) {
            super(message);
            this.line = line;
        }

        public int line() {
            return line;
        }
    }

    private Edn document() {
        Edn document = topLevelValue();
        if (document == null) {
            throw new SyntaxException(text.line(), "the file is empty; a configuration is a map {:proxies […]}");
        }
        Edn extra = topLevelValue();
        if (extra != null) {
            String found = "found " + extra.description() + " after the end of the configuration";
            throw new SyntaxException(extra.line(), found + "; a file holds one map");
        }
        return document;
    }

    private @Nullable Edn topLevelValue() {
        Edn value = next(0);
        if (value == null && closingToken != Token.END_OF_INPUT) {
            throw new SyntaxException(text.line(), "found " + text.token() + " without a matching opening bracket");
        }
        return value;
    }

    /** Reads the next value. Returns null at a closing bracket and at the end of the text. */
    private @Nullable Edn next(int depth) {
        while (true) {
            text.beginToken();
            int line = text.line();
            if (depth > MAX_DEPTH) {
                throw new SyntaxException(line, "nested deeper than " + MAX_DEPTH + " levels");
            }
            if (++valueCount > maxValues) {
                throw new SyntaxException(line, Heap.TOO_MANY_VALUES);
            }
            Edn plain = text.plainToken();
            if (plain != null) {
                lastKey = plain instanceof Edn.Word key ? key.name() : "";
                return plain;
            }
            Object token = scan(line);
            lastKey = token instanceof Keyword key ? key.getName() : "";
            if (token == Token.DISCARD) {
                skipValue("#_", line, depth);
                continue;
            }
            return token instanceof Token delimiter ? structure(delimiter, line, depth) : atom(token, line, depth);
        }
    }

    private @Nullable Edn structure(Token token, int line, int depth) {
        return switch (token) {
            case BEGIN_VECTOR -> new Edn.Vector(items('[', Token.END_VECTOR, line, depth), line);
            case BEGIN_MAP -> table(line, depth);
            case BEGIN_LIST -> {
                items('(', Token.END_LIST, line, depth);
                yield new Edn.Other("a list", line);
            }
            case BEGIN_SET -> {
                items('{', Token.END_MAP_OR_SET, line, depth);
                yield new Edn.Other("a set", line);
            }
            case NIL -> new Edn.Nil(line);
            case DEFAULT_NAMESPACE_FOLLOWS -> {
                skipValue("#:", line, depth);
                skipValue("a namespace", line, depth);
                yield new Edn.Other("a map with a namespace", line);
            }
            case END_VECTOR, END_LIST, END_MAP_OR_SET, END_OF_INPUT -> {
                closingToken = token;
                yield null;
            }
            case DISCARD -> throw new AssertionError("handled before");
        };
    }

    private Edn atom(Object token, int line, int depth) {
        return switch (token) {
            case String _ when text.line() > line -> new Edn.Other(SyntaxHints.OPEN_STRING, line);
            case String value -> new Edn.Text(value, line);
            case Long value -> new Edn.Int(value, line);
            case Double value -> new Edn.Decimal(value, line);
            case Boolean value -> new Edn.Bool(value, line);
            case Keyword keyword -> new Edn.Word(nameOf(keyword, line), line);
            case Tag _ when text.beginsLine() -> throw new SyntaxException(line, "a comment begins with ;");
            case Tag tag -> {
                skipValue("the tag " + Excerpt.of(tag.toString()), line, depth);
                yield new Edn.Other("the tagged literal " + Excerpt.of(tag.toString()), line);
            }
            case BigInteger number
            when number.bitLength() < Long.SIZE -> // Clojure may write small integers as BigInt, such as 80N
                new Edn.Int(number.longValue(), line);
            case Number _ -> new Edn.Other("the number " + Excerpt.of(text.token()), line);
            case Character character -> new Edn.Other("a character", line);
            default -> new Edn.Other("the symbol " + Excerpt.of(token.toString()), line);
        };
    }

    /** Validates the name, because the scanner accepts invalid keywords such as ":[". */
    private static String nameOf(Keyword keyword, int line) {
        String name = keyword.toString().substring(1);
        if (!name.chars().allMatch(character -> CharClassify.symbolConstituent((char) character))) {
            String problem = "invalid keyword name '" + Excerpt.of(name) + "'";
            throw new SyntaxException(line, problem + ": keys are written without quotes, as in :port 80");
        }
        return name;
    }

    private void skipValue(String after, int line, int depth) {
        if (next(depth + 1) == null) {
            throw new SyntaxException(line, after + " is not followed by a value");
        }
    }

    private List<Edn> items(char open, Token close, int line, int depth) {
        List<Edn> items = new ArrayList<>();
        while (true) {
            boolean isCommands = depth == 1
                    && !items.isEmpty()
                    && items.getLast() instanceof Edn.Word word
                    && Secrets.COMMANDS.endsWith("." + word.name());
            Edn item = isCommands ? commands(depth + 1) : next(depth + 1);
            if (item == null) {
                if (closingToken == close) {
                    return items;
                }
                String found = closingToken == Token.END_OF_INPUT ? "the file ends" : "found " + text.token();
                throw new SyntaxException(text.line(), found + " inside the " + open + " of line " + line);
            }
            if (open == '{' && item instanceof Edn.Int) {
                refuseCommas(line);
            }
            items.add(item);
        }
    }

    private Edn table(int line, int depth) {
        List<Edn> items = items('{', Token.END_MAP_OR_SET, line, depth);
        if (items.size() % 2 != 0) {
            Edn last = items.getLast();
            boolean mayBeSecret = last instanceof Edn.Text
                    && items.stream().anyMatch(item -> item instanceof Edn.Word word && Secrets.isKey(word.name()));
            String item = (mayBeSecret ? "a string" : last.description()) + " on line " + last.line();
            throw new SyntaxException(
                    line, "a map needs pairs of key and value; its last item, " + item + ", has no value");
        }
        Edn.Entry[] entries = new Edn.Entry[items.size() / 2];
        for (int i = 0; i < entries.length; i++) {
            entries[i] = new Edn.Entry(items.get(2 * i), items.get(2 * i + 1));
        }
        return new Edn.Table(List.of(entries), line);
    }

    /** Reads the value of :commands. Error messages omit the input, because command arguments may be passwords. */
    private @Nullable Edn commands(int depth) {
        try {
            return next(depth);
        } catch (SyntaxException invalid) {
            throw new SyntaxException(
                    invalid.line(),
                    "check the quotes and brackets of :commands; write it as {\"name\" [\"/path/program\" \"argument\"]}");
        }
    }

    private Object scan(int line) {
        try {
            Object token = scanner.nextToken(text);
            if (token instanceof String && text.line() > line && openStringLine == 0) {
                openStringLine = line;
            }
            if (token instanceof Number) {
                checkNumber(line);
            }
            return token;
        } catch (EdnException | NumberFormatException | ArithmeticException | AssertionError error) {
            throw new SyntaxException(line, explanation(error));
        }
    }

    /** Refuses numbers with a leading zero or a thousands separator, which EDN would silently misread. */
    private void checkNumber(int line) {
        SyntaxHints.leadingZero(text.token()).ifPresent(advice -> {
            refuseCommas(line);
            throw new SyntaxException(line, advice);
        });
    }

    private void refuseCommas(int line) {
        Optional<String> number = text.numberWithCommas();
        if (number.isPresent()) {
            throw new SyntaxException(
                    line, "numbers cannot contain commas: write " + number.get().replace(",", ""));
        }
    }

    private String explanation(Throwable error) {
        if (text.token().startsWith("\"")) {
            return error instanceof EdnSyntaxException syntax && !text.isAtEnd()
                    ? restyle(syntax)
                    : SyntaxHints.MISSING_QUOTE;
        }
        if (Secrets.isKey(lastKey)) {
            return (lastKey.startsWith("a") ? "an " : "a ") + lastKey + " is written in straight quotes";
        }
        if (text.isBetweenStrings()) {
            return "a quote is missing before " + Excerpt.of(text.word());
        }
        // Prefer our own hint, then the library's syntax error, then a generic message.
        return SyntaxHints.explain(text.word())
                .orElseGet(() -> error instanceof EdnSyntaxException syntax
                        ? restyle(syntax)
                        : "a word that is neither a number nor a name");
    }

    /** Adapts the library's message to our style: lower case, and no final period. */
    private static String restyle(EdnSyntaxException error) {
        String excerpt = Excerpt.of(error);
        return Character.toLowerCase(excerpt.charAt(0))
                + excerpt.substring(1, excerpt.length() - (excerpt.endsWith(".") ? 1 : 0));
    }
}
