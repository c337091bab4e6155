package io.weir.config;

import io.weir.config.edn.ConfigFinding;
import java.util.Comparator;
import java.util.List;

/** Ranks configuration errors for callers that show only one. This is not part of the Java API. */
public final class ErrorRanking {

    private ErrorRanking() {}

    /**
     * Returns the formatted errors. "Unknown key" errors come first, because a misspelled key often causes the other
     * errors.
     */
    public static List<String> of(ConfigException invalid) {
        return invalid.findings().stream()
                .sorted(Comparator.comparing(ConfigFinding::type))
                .map(finding -> finding.render(invalid.fileName()))
                .toList();
    }
}
