package io.weir.model;

import java.util.List;

/** Chooses which of a configuration's errors is shown where there is room for only one line. */
public final class Problems {

    /** How the message about a key that does not exist begins. */
    public static final String UNKNOWN_KEY = "unknown key :";

    private Problems() {}

    /** An unknown key comes first, because a mistyped key is also reported as a missing one, at an earlier line. */
    public static String foremost(List<String> lines) {
        return lines.stream()
                .filter(line -> line.contains(UNKNOWN_KEY))
                .findFirst()
                .orElseGet(lines::getFirst);
    }
}
