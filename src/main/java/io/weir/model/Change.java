package io.weir.model;

import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * A value that differs between two configurations.
 *
 * @param path the value's path, with list elements by name: {@code proxies[web].default-target[10.0.0.1:80].weight}
 * @param before the old value in the file's notation; empty if it was added
 * @param after the new value in the file's notation; empty if it was removed
 */
public record Change(String path, Optional<String> before, Optional<String> after, boolean needsRestart) {

    private static final int MAX_LENGTH = 100;
    private static final int MAX_DETAILED_LENGTH = 2000;

    public String line() {
        return lineWith(Change::shortened);
    }

    /**
     * Formats the change as one line. A modified value is shown in full, because the difference can be anywhere in it.
     * An added or removed value is truncated at 2,000 characters, because it can be a proxy with thousands of routes.
     */
    public String detailedLine() {
        return lineWith(before.isPresent() && after.isPresent() ? UnaryOperator.identity() : Change::bounded);
    }

    private String lineWith(UnaryOperator<String> format) {
        return path + ": " + before.map(format).orElse("none") + " -> "
                + after.map(format).orElse("none");
    }

    private static String shortened(String text) {
        return text.length() <= MAX_LENGTH ? text : text.substring(0, MAX_LENGTH) + "…";
    }

    private static String bounded(String text) {
        int excess = text.length() - MAX_DETAILED_LENGTH;
        return excess <= 0
                ? text
                : text.substring(0, MAX_DETAILED_LENGTH) + "… (" + Plural.of(excess, "more character") + ")";
    }
}
