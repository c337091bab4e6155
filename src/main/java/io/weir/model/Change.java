package io.weir.model;

import java.util.Optional;

/**
 * A value that differs between two configurations.
 *
 * @param path its place; list elements by name: {@code proxies[web].default-target[10.0.0.1:80].weight}
 * @param before as in the file; empty: added
 * @param after as in the file; empty: removed
 * @param needsRestart whether it takes effect only after a restart
 */
public record Change(String path, Optional<String> before, Optional<String> after, boolean needsRestart) {

    private static final int MAX_LENGTH = 2000;

    /**
     * One line: {@code PATH: OLD -> NEW}. A changed value is whole, because the difference can be anywhere in it. What was added or
     * removed can be a proxy with thousands of routes, and is cut short then.
     */
    public String line() {
        if (before.isPresent() && after.isPresent()) {
            return path + ": " + before.get() + " -> " + after.get();
        }
        return path + ": " + before.map(Change::shortened).orElse("none") + " -> "
                + after.map(Change::shortened).orElse("none");
    }

    private static String shortened(String text) {
        return text.length() <= MAX_LENGTH
                ? text
                : text.substring(0, MAX_LENGTH) + "… (" + Plural.of(text.length() - MAX_LENGTH, "more character") + ")";
    }
}
