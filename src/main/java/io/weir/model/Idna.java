package io.weir.model;

import java.text.Normalizer;
import java.text.Normalizer.Form;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Normalizes a Unicode domain name as browsers do (UTS #46). We avoid {@link java.net.IDN}, which wrongly turns faß.de
 * into fass.de.
 */
final class Idna {

    /** Invisible characters that browsers drop: the soft hyphen, spaces without width, fillers, variation selectors. */
    private static final Pattern IGNORED =
            Pattern.compile("[\\u00ad\\u034f\\u115f\\u1160\\u17b4\\u17b5\\u180b-\\u180f\\u200b\\u2060-\\u2064\\u3164"
                    + "\\ufe00-\\ufe0f\\ufeff\\uffa0\\x{e0100}-\\x{e01ef}]");

    private Idna() {}

    static String normalize(String name) {
        String significant = IGNORED.matcher(name).replaceAll("");
        String folded = significant.codePoints().mapToObj(Idna::normalize).collect(Collectors.joining());
        return Normalizer.normalize(folded, Form.NFC).replace('。', '.');
    }

    private static String normalize(int character) {
        return switch (character) {
            case 'ß', 'ẞ' -> "ß";
            case 'ς' -> "ς";
            default ->
                Normalizer.normalize(Character.toString(character), Form.NFKD)
                        .codePoints()
                        .mapToObj(Idna::foldCase)
                        .collect(Collectors.joining());
        };
    }

    /**
     * Approximates Unicode case folding: converts to upper case, then to lower case. Unicode requires two exceptions:
     * the dotless ı stays unchanged, and Cherokee letters fold to upper case.
     */
    private static String foldCase(int character) {
        if (character == 'ı') {
            return "ı";
        }
        String upper = Character.toString(character).toUpperCase(Locale.ROOT);
        return Character.UnicodeScript.of(character) == Character.UnicodeScript.CHEROKEE
                ? upper
                : upper.toLowerCase(Locale.ROOT);
    }

    /** Whether a label mixes left-to-right and right-to-left letters, which RFC 5893 forbids. */
    static boolean mixesDirections(String label) {
        return has(label, Character.DIRECTIONALITY_LEFT_TO_RIGHT)
                && (has(label, Character.DIRECTIONALITY_RIGHT_TO_LEFT)
                        || has(label, Character.DIRECTIONALITY_RIGHT_TO_LEFT_ARABIC));
    }

    private static boolean has(String label, byte direction) {
        return label.codePoints().anyMatch(character -> Character.getDirectionality(character) == direction);
    }
}
