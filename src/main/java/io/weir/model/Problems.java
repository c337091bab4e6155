package io.weir.model;

import java.util.List;

/** Chooses one of several error messages by its text. Weir does not use this; it stays for programs that do. */
public final class Problems {

    public static final String UNKNOWN_KEY = "unknown key :";

    private Problems() {}

    /** Picks the error to show. An unknown key is preferred, because a typo also causes a "missing key" error. */
    public static String foremost(List<String> lines) {
        return lines.stream()
                .filter(line -> line.contains(UNKNOWN_KEY))
                .findFirst()
                .orElseGet(lines::getFirst);
    }
}
