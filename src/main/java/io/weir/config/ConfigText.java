package io.weir.config;

import io.weir.config.schema.Keyword;
import io.weir.model.Desired;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ObjIntConsumer;
import org.jspecify.annotations.Nullable;

/** Writes a configuration as EDN. {@link ConfigFile} reads it back to an equal configuration. */
public final class ConfigText {

    private static final int WIDTH = 100;

    private final StringBuilder text = new StringBuilder();

    private ConfigText() {}

    /** Formats a configuration as a complete EDN file. Secret values are not masked. */
    public static String of(Desired desired) {
        return indented(ConfigTree.of(desired), 0) + "\n";
    }

    /** Formats the whole configuration as one line. The indented form can be five times as large. */
    public static String compact(Desired desired) {
        return line(ConfigTree.of(desired));
    }

    /** Formats a {@link ConfigTree} value, indented for output that starts at the given column. */
    static String indented(Object value, int column) {
        ConfigText writer = new ConfigText();
        writer.print(value, column);
        return writer.text.toString();
    }

    static String line(Object value) {
        ConfigText writer = new ConfigText();
        writer.printFlat(value, Integer.MAX_VALUE);
        return writer.text.toString();
    }

    /** Prints a value on one line if it fits. Otherwise prints one entry per line, aligned after the bracket. */
    private void print(Object value, int column) {
        int start = text.length();
        int end = start + WIDTH - column;
        printFlat(value, end);
        if (text.length() > end && (value instanceof Map<?, ?> || value instanceof List<?>)) {
            text.setLength(start);
            String lineBreak = "\n" + " ".repeat(column + 1);
            printItems(value, lineBreak, Integer.MAX_VALUE, (item, indent) -> print(item, column + indent));
        }
    }

    /** Prints a value on one line. Stops early once {@link #text} is longer than {@code end}. */
    private void printFlat(Object value, int end) {
        switch (value) {
            case String string -> quote(string);
            case Integer number -> text.append(number.intValue());
            case Map<?, ?> _, List<?> _ -> printItems(value, " ", end, (item, _) -> printFlat(item, end));
            case Optional<?> optional ->
                text.append(optional.map(ConfigText::line).orElse("nil"));
            case Keyword keyword -> text.append(':').append(keyword.name());
            default -> text.append(value);
        }
    }

    /** Prints a map or list. Calls {@code printer} with each value and its relative indentation. */
    private void printItems(Object value, String separator, int end, ObjIntConsumer<Object> printer) {
        boolean isMap = value instanceof Map<?, ?>;
        text.append(isMap ? '{' : '[');
        Iterator<?> items = (value instanceof Map<?, ?> map ? map.entrySet() : (List<?>) value).iterator();
        while (items.hasNext() && text.length() <= end) {
            Object item = items.next();
            if (item instanceof Map.Entry<?, ?> entry) {
                int start = text.length();
                text.append(':').append(entry.getKey()).append(' ');
                printer.accept(entry.getValue(), 1 + text.length() - start);
            } else {
                printer.accept(item, 1);
            }
            text.append(items.hasNext() ? separator : "");
        }
        text.append(isMap ? '}' : ']');
    }

    private void quote(String string) {
        text.append('"');
        int copied = 0;
        for (int i = 0; i < string.length(); i++) {
            String escape = escape(string.charAt(i));
            if (escape != null) {
                text.append(string, copied, i).append(escape);
                copied = i + 1;
            }
        }
        text.append(string.substring(copied)).append('"');
    }

    private static @Nullable String escape(char character) {
        return switch (character) {
            case '\\' -> "\\\\";
            case '"' -> "\\\"";
            case '\n' -> "\\n";
            case '\r' -> "\\r";
            case '\t' -> "\\t";
            default -> null;
        };
    }
}
