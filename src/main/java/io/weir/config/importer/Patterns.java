// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/** Caches compiled regular expressions. String.matches would recompile them for each of thousands of servers. */
final class Patterns {

    private static final Map<String, Pattern> COMPILED = new ConcurrentHashMap<>();

    private Patterns() {}

    /** Like {@link String#matches}. The regex must be a constant, because the pattern cache has no size limit. */
    static boolean matches(String text, String regex) {
        return COMPILED.computeIfAbsent(regex, Pattern::compile).matcher(text).matches();
    }

    /** Splits {@code text} at whitespace into an ordered set of words. */
    static Set<String> keywords(String text) {
        return Collections.unmodifiableSet(
                new LinkedHashSet<>(List.of(text.strip().split("\\s+"))));
    }

    static String remove(String text, String regex) {
        return COMPILED.computeIfAbsent(regex, Pattern::compile).matcher(text).replaceFirst("");
    }
}
