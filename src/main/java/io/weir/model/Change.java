package io.weir.model;

import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * A configuration value that was added, removed or modified. {@code path} says where, such as {@code
 * proxies[web].listen.port}. The values are formatted as in the configuration file.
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
