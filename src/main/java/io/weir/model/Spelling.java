package io.weir.model;

import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Suggests corrections for misspelt words, such as configuration keys. */
public final class Spelling {

    /** Words are truncated to this length to keep comparisons cheap. No configuration key is this long. */
    private static final int MAX_COMPARED = 64;

    private Spelling() {}

    /**
     * Returns the candidate that is most similar to {@code word}. Prefers a candidate that contains the word or
     * reorders its parts: both "timeout" and "ms-timeout" find "timeout-ms".
     */
    public static String nearest(String word, Collection<String> candidates) {
        String compared = word.substring(0, Math.min(word.length(), MAX_COMPARED));
        return candidates.stream()
                .min(Comparator.comparing((String candidate) -> !("-" + candidate + "-").contains("-" + compared + "-")
                                && !parts(candidate).equals(parts(compared)))
                        .thenComparing(candidate -> distance(compared, candidate)))
                .orElseThrow();
    }

    /** Returns the candidate that differs from {@code word} by a single typo, if any. */
    public static Optional<String> mistyped(String word, Collection<String> candidates) {
        return Optional.of(nearest(word, candidates))
                .filter(match -> word.length() <= MAX_COMPARED && distance(word, match) == 1);
    }

    /** Splits a key at hyphens, and normalizes synonyms: for example, "pct" and "ratio" both become "rate". */
    private static Set<String> parts(String word) {
        return Arrays.stream(word.split("-"))
                .map(part -> switch (part) {
                    case "pct", "percent", "percentage", "ratio" -> "rate";
                    case "seconds", "secs", "s" -> "sec";
                    case "millis", "msec", "milliseconds" -> "ms";
                    case "addr" -> "address";
                    default -> part;
                })
                .collect(Collectors.toSet());
    }

    /** Counts insertions, deletions, substitutions and swaps of adjacent characters (optimal string alignment). */
    static int distance(String from, String to) {
        int[][] cost = new int[from.length() + 1][to.length() + 1];
        for (int i = 0; i <= from.length(); i++) {
            for (int j = 0; j <= to.length(); j++) {
                cost[i][j] = i == 0 || j == 0 ? i + j : step(cost, from, to, i, j);
            }
        }
        return cost[from.length()][to.length()];
    }

    private static int step(int[][] cost, String from, String to, int i, int j) {
        int substitution = from.charAt(i - 1) == to.charAt(j - 1) ? 0 : 1;
        int cheapest = Math.min(cost[i - 1][j - 1] + substitution, Math.min(cost[i - 1][j] + 1, cost[i][j - 1] + 1));
        boolean swapped =
                i > 1 && j > 1 && from.charAt(i - 1) == to.charAt(j - 2) && from.charAt(i - 2) == to.charAt(j - 1);
        return swapped ? Math.min(cheapest, cost[i - 2][j - 2] + 1) : cheapest;
    }
}
