// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.BiFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Formats values as EDN. Input is escaped, so that it cannot break out of its string or comment. */
final class Forms {

    static final int WIDTH = 100;

    private static final Pattern UNPRINTABLE = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}\\p{Cs}]");
    private static final int MAX_NAME = 56;

    private Forms() {}

    static String string(String text) {
        String escaped = text.replace("\\", "\\\\").replace("\"", "\\\"");
        String oneLine = escaped.replace("\r", "\\r").replace("\n", "\\n").replace("\t", "\\t");
        return '"' + printable(oneLine) + '"';
    }

    /**
     * Formats a health check payload as a string if it is printable. Otherwise encodes it as Latin-1 (or UTF-8 if
     * necessary), and formats the bytes as hex.
     */
    static String payload(String text) {
        if (Patterns.matches(text, "[ -~\r\n\t]*")) {
            return string(text);
        }
        var charset = text.chars().allMatch(c -> c < 256) ? StandardCharsets.ISO_8859_1 : StandardCharsets.UTF_8;
        return hex(HexFormat.of().formatHex(text.getBytes(charset)));
    }

    static String hex(String digits) {
        return "{:hex " + string(digits) + "}";
    }

    static String regex(String pattern) {
        return "{:regex " + string(pattern) + "}";
    }

    static String strings(Collection<?> values) {
        return values.stream().map(value -> string(value.toString())).collect(Collectors.joining(" ", "[", "]"));
    }

    static String range(String text) {
        return Patterns.matches(text, "[0-9]{1,5}") ? String.valueOf(Integer.parseInt(text)) : string(text);
    }

    static String ranges(Collection<?> values) {
        return values.stream().map(value -> range(value.toString())).collect(Collectors.joining(" ", "[", "]"));
    }

    /** Formats an EDN map. The values must already be formatted as EDN. */
    static String map(Map<String, String> entries) {
        return map(entries, " ", (key, value) -> ":" + key + " " + value);
    }

    static <K, V> String map(Map<K, V> entries, String separator, BiFunction<K, V, String> format) {
        StringJoiner text = new StringJoiner(separator, "{", "}");
        entries.forEach((key, value) -> text.add(format.apply(key, value)));
        return text.toString();
    }

    static String vector(List<String> items, String lineBreak) {
        int length = items.stream().mapToInt(item -> item.length() + 1).sum();
        boolean fits = lineBreak.length() + length < WIDTH && items.stream().noneMatch(item -> item.startsWith("{"));
        return "[" + String.join(fits ? " " : lineBreak, items) + "]";
    }

    static String printable(String text) {
        for (int i = 0; i < text.length(); i++) { // Look for an unprintable character first, because the regex is slow.
            if (text.charAt(i) < ' ' || text.charAt(i) > '~') {
                return UNPRINTABLE.matcher(text).replaceAll("?");
            }
        }
        return text;
    }

    /** Converts a name to a valid Weir name that is not yet in {@code taken}. */
    static String uniqueName(String original, Map<String, Integer> taken) {
        StringBuilder sanitized = new StringBuilder();
        original.chars()
                .limit(MAX_NAME)
                .forEach(c -> sanitized.append(
                        c < 128 && (Character.isLetterOrDigit(c) || c == '.' || c == '_') ? (char) c : '-'));
        String base = sanitized.isEmpty() ? "unnamed" : sanitized.toString();
        String name = base;
        while (taken.putIfAbsent(name, 1) != null) {
            name = base + "-" + taken.merge(base, 1, Integer::sum);
        }
        return name;
    }

    static String shellQuote(String word) {
        return Patterns.matches(word, "[\\w./:=@%+,-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
    }
}
