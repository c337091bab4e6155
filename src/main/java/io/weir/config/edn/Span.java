// SPDX-License-Identifier: Apache-2.0
package io.weir.config.edn;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * The position of a value in the text of a valid document, for edits that preserve all other text.
 *
 * @param items the items of a vector, or the alternating keys and values of a map
 */
public record Span(String document, int start, int end, List<Span> items) {

    private static final Pattern BLANKS = Pattern.compile("(?:[\\s,]++|;[^\\r\\n]*+)*+");
    private static final Pattern ATOM =
            Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|\\\\?.[^\\s,;\"\\[\\]{}()]*+", Pattern.DOTALL);
    private static final Pattern COMMENT = Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|(;[^\\r\\n]*+)");

    public static Span of(String document) {
        return read(document, skip(document, 0));
    }

    private static Span read(String document, int start) {
        List<Span> items = new ArrayList<>();
        int bracket = start + (document.startsWith("#{", start) ? 1 : 0);
        if ("[{(".indexOf(document.charAt(bracket)) < 0) {
            return new Span(document, start, endOfMatch(ATOM, document, start), items);
        }
        int pos = skip(document, bracket + 1);
        for (; "]})".indexOf(document.charAt(pos)) < 0; pos = skip(document, items.getLast().end)) {
            items.add(read(document, pos));
        }
        return new Span(document, start, pos + 1, items);
    }

    private static int skip(String document, int from) {
        int pos = endOfMatch(BLANKS, document, from);
        return document.startsWith("#_", pos) ? skip(document, read(document, skip(document, pos + 2)).end) : pos;
    }

    private static int endOfMatch(Pattern pattern, String document, int from) {
        Matcher matcher = pattern.matcher(document).region(from, document.length());
        return matcher.lookingAt() ? matcher.end() : from;
    }

    public boolean isMap() {
        return document.charAt(start) == '{';
    }

    public boolean isVector() {
        return document.charAt(start) == '[';
    }

    /** Returns the index of a key in this map's {@code items}. */
    public Optional<Integer> find(String key) {
        return IntStream.iterate(0, i -> isMap() && i < items.size(), i -> i + 2)
                .filter(i ->
                        document.substring(items.get(i).start, items.get(i).end).equals(":" + key))
                .boxed()
                .findFirst();
    }

    public Optional<Span> value(String key) {
        return find(key).map(i -> items.get(i + 1));
    }

    public int column() {
        return start - 1 - document.lastIndexOf('\n', start - 1);
    }

    /** Returns the comments in a piece of EDN text. The piece must not start inside a string. */
    public static List<String> comments(String part) {
        return COMMENT.matcher(part)
                .results()
                .map(match -> match.group(1))
                .filter(Objects::nonNull)
                .toList();
    }
}
