package io.weir.config.edn;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Detects that an invalid configuration is JSON or YAML, from its first characters, to give a helpful error. */
public final class OtherFormat {

    /** A key in quotes with a colon, at the start of an object. */
    private static final Pattern JSON = Pattern.compile("[\\s\\[]*+\\{\\s*+(\"[^\"\\n]*+\"\\s*+:)");

    /** The first line that is not a comment: a key with a colon, or the start of a document. */
    private static final Pattern YAML = Pattern.compile("---|(?:- +)?+\"?[A-Za-z_][\\w.-]*+\"?:(?:\\s|$)");

    private OtherFormat() {}

    /** The error for a text that is JSON or YAML; empty if it looks like neither. */
    public static Optional<ConfigFinding> in(String text) {
        Matcher json = JSON.matcher(text);
        if (json.lookingAt()) {
            int line = 1
                    + (int) text.substring(0, json.start(1))
                            .chars()
                            .filter(next -> next == '\n')
                            .count();
            return Optional.of(error(line, "JSON", "{\"name\": \"web\", \"port\": 80}"));
        }
        int line = 0;
        for (String written : (Iterable<String>) text.lines()::iterator) {
            line++;
            if (!written.isBlank() && !written.strip().startsWith("#")) {
                return YAML.matcher(written).lookingAt()
                        ? Optional.of(error(line, "YAML", "name: web"))
                        : Optional.empty();
            }
        }
        return Optional.empty();
    }

    private static ConfigFinding error(int line, String format, String example) {
        return new ConfigFinding(
                "",
                line,
                "this looks like " + format + "; the configuration is EDN: write {:name \"web\" :port 80} where "
                        + format + " has " + example);
    }
}
