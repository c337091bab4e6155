package io.weir.model;

import java.util.List;

/** Chooses the most useful of several error messages. Unused in Weir, but kept because it is public API. */
public final class Problems {

    public static final String UNKNOWN_KEY = "unknown key :";

    private Problems() {}

    /** Returns the error to show. Prefers "unknown key", because a misspelt key also causes a "missing key" error. */
    public static String foremost(List<String> lines) {
        return lines.stream()
                .filter(line -> line.contains(UNKNOWN_KEY))
                .findFirst()
                .orElseGet(lines::getFirst);
    }
}
