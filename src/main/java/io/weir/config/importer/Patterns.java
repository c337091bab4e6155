// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/** The regular expressions of this package, each compiled once. String.matches would compile one for each of 10,000 servers. */
final class Patterns {

    private static final Map<String, Pattern> COMPILED = new ConcurrentHashMap<>();

    private Patterns() {}

    /** @param regex a constant, never a part of the input */
    static boolean matches(String text, String regex) {
        return COMPILED.computeIfAbsent(regex, Pattern::compile).matcher(text).matches();
    }

    /** The text without the first match. */
    static String without(String text, String regex) {
        return COMPILED.computeIfAbsent(regex, Pattern::compile).matcher(text).replaceFirst("");
    }
}
