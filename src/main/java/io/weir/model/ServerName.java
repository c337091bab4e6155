package io.weir.model;

import java.util.Arrays;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Normalizes the configured name of an SNI route to the form that clients send (RFC 6066, section 3). */
record ServerName(String input) {

    private static final int MAX_LENGTH = Destination.MAX_HOST_LENGTH;
    private static final int MAX_LABEL = 63;
    private static final int MAX_QUOTED = 60;

    private static final Pattern ADDRESS =
            Pattern.compile("[0-9]+(\\.[0-9]+){3}([:/][0-9]+)?|\\[?[0-9a-f]*:[0-9a-f]*:.*");
    private static final Pattern WITH_PORT = Pattern.compile("[^:]+:[0-9]+");
    private static final Pattern NAME_LIST = Pattern.compile("[,;]|\\.\\w+ +[\\w*-]+\\.");
    private static final Pattern NUMBER = Pattern.compile("[0-9]+");

    /**
     * The characters that are forbidden in a server name. They include the typographic dashes and quotes that word
     * processors insert. Underscores are not valid in host names, but are allowed because clients send them.
     */
    private static final Pattern FORBIDDEN = Pattern.compile(
            "[\\p{ASCII}\\p{C}\\p{Z}\\u2010-\\u201f\\u2212\\ufffc\\ufffd&&[^a-z0-9_\\-\\u200c\\u200d]]");

    /** Matches a misplaced zero-width joiner or non-joiner, which RFC 5892, appendix A, forbids. */
    private static final Pattern STRAY_JOINER = Pattern.compile(
            "(?<![\\p{M}\\p{IsArabic}\\p{IsSyriac}\\p{IsNko}\\p{IsMongolian}])\\u200c|(?<!\\p{M})\\u200d");

    private static final Pattern LEADING_MARK = Pattern.compile("^\\p{M}");

    /** @throws IllegalArgumentException if the text is not a valid server name */
    String normalised() {
        // Refuse huge input early. Allow 4 times the maximum length, because Unicode normalization can shorten a name.
        refuseIf(input.length() > 4 * MAX_LENGTH, "is too long; write at most " + MAX_LENGTH + " characters");
        String mapped = (isAscii(input) ? input.toLowerCase(Locale.ROOT) : Idna.normalize(input)).strip();
        String name = mapped.endsWith(".") ? mapped.substring(0, mapped.length() - 1) : mapped;
        refuseCommonMistakes(name);
        String wildcard = name.startsWith("*.") ? "*." : "";
        String[] labels = name.substring(wildcard.length()).split("\\.", -1);
        String encoded = Arrays.stream(labels).map(this::encodeLabel).collect(Collectors.joining(".", wildcard, ""));
        refuseIf(NUMBER.matcher(labels[labels.length - 1]).matches(), "ends in a number; write a DNS name");
        refuseIf(
                encoded.length() > MAX_LENGTH,
                "has " + encoded.length() + " characters in ASCII; write at most " + MAX_LENGTH);
        return encoded;
    }

    private void refuseCommonMistakes(String name) {
        refuseIf(name.isEmpty(), "is not a valid host name; write one such as api.example.com");
        refuseIf(name.equals("*"), "would match every name; write its targets as the proxy's default target");
        refuseIf(
                ADDRESS.matcher(name).matches(),
                "is an IP address, for which clients send no name; write a DNS name, or use the default target");
        refuseIf(name.contains("/"), "is a URL; write its host name alone, without scheme, port and path");
        refuseIf(WITH_PORT.matcher(name).matches(), "has a port; write the name alone: the port is the listener's");
        refuseIf(NAME_LIST.matcher(name).find(), "is not one name; write a route for each");
        refuseIf(name.startsWith("."), "begins with a dot; write *. in front for the names one label below");
    }

    private String encodeLabel(String label) {
        refuseIf(
                label.contains("*"),
                "is not a valid host name; write a DNS name as a string, *. may be its first label");
        refuseIf(label.isEmpty(), "has an empty label; write one dot between labels");
        refuseCharacter(FORBIDDEN.matcher(label));
        refuseIf(
                label.startsWith("-") || label.endsWith("-"),
                "has a hyphen at an end of a label; write a letter or a digit there");
        String encoded = isAscii(label) ? label : toPunycode(label);
        refuseIf(
                encoded.length() > MAX_LABEL,
                "has a label of " + encoded.length() + " characters in ASCII; write at most " + MAX_LABEL);
        return encoded;
    }

    private String toPunycode(String label) {
        refuseCharacter(STRAY_JOINER.matcher(label));
        refuseCharacter(LEADING_MARK.matcher(label));
        refuseIf(label.startsWith("xn--"), "is partly encoded; write each label in Unicode or as xn--…");
        refuseIf(
                Idna.mixesDirections(label),
                "mixes left-to-right and right-to-left text; write each label in one direction");
        return "xn--" + Punycode.encode(label);
    }

    private static boolean isAscii(String text) {
        return text.chars().allMatch(character -> character < 128);
    }

    private void refuseCharacter(Matcher forbidden) {
        if (forbidden.find()) {
            throw refusal(String.format(
                    "has the character '%s' (U+%04X); write letters, digits, hyphens and dots",
                    forbidden.group(), forbidden.group().codePointAt(0)));
        }
    }

    private void refuseIf(boolean isWrong, String problem) {
        if (isWrong) {
            throw refusal(problem);
        }
    }

    private IllegalArgumentException refusal(String problem) {
        String quoted = input.length() > MAX_QUOTED ? input.substring(0, MAX_QUOTED) + "…" : input;
        return new AdvisingException("'" + quoted + "' " + problem);
    }
}
