// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.model.SniRoute;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The TLS server names that a rule matches.
 *
 * @param matchesApex whether the domain itself matches
 * @param isWildcard whether all of its subdomains match
 */
record NamePattern(String domain, boolean matchesApex, boolean isWildcard) {

    static final String TREATED_AS_SUFFIX =
            "this is treated as a suffix match; add routes for names that contain it elsewhere";

    private static final Pattern PLAIN_REGEX = Pattern.compile(
            "(?<start>\\^)?(?<any>\\(?\\.[*+]\\)?)?(?<dot>\\\\\\.)?(?<domain>[\\w-]{1,63}(?:\\\\?\\.[\\w-]{1,63}){1,20})\\$?");

    static NamePattern exact(String name) {
        return new NamePattern(normalised(name), true, false);
    }

    /** The suffix "example.com" matches that domain and its subdomains; ".example.com" matches only the subdomains. */
    static NamePattern suffix(String suffix) {
        return new NamePattern(normalised(Patterns.remove(suffix, "^\\.")), !suffix.startsWith("."), true);
    }

    static NamePattern regex(String expression, Directive origin) {
        Matcher parts = PLAIN_REGEX.matcher(expression);
        if (!parts.matches()) {
            throw new Unsupported(
                    "Weir routes by whole names and by *.domain, not by regular expressions; list the names");
        }
        if (!expression.endsWith("$")) {
            origin.differs(Effect.LONGER_NAMES, TREATED_AS_SUFFIX);
        }
        String name =
                (parts.group("dot") == null ? "" : ".") + parts.group("domain").replace("\\", "");
        return parts.group("start") != null && parts.group("any") == null ? exact(name) : suffix(name);
    }

    private static String normalised(String name) {
        try {
            if (!name.contains("*")) {
                return SniRoute.normalised(name);
            }
        } catch (IllegalArgumentException invalid) {
            // Fall through to the exception below, which covers both invalid names and wildcards.
        }
        throw new Unsupported("'" + name
                + "' is not a valid server name; write whole names, or suffixes in the original program's syntax");
    }

    List<String> keys() {
        if (!isWildcard) {
            return List.of(domain);
        }
        return matchesApex ? List.of(domain, "*." + domain) : List.of("*." + domain);
    }

    boolean matches(String name) {
        int prefixLength = name.length() - domain.length();
        return name.endsWith(domain)
                && (prefixLength == 0 ? matchesApex : isWildcard && name.charAt(prefixLength - 1) == '.');
    }

    void warnIfWildcard(Directive origin) {
        if (isWildcard) {
            origin.differs(
                    Effect.LONGER_NAMES,
                    "a wildcard in Weir matches one label: give names with more labels a route of their own");
        }
    }
}
