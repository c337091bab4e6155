package io.weir.config.edn;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Detects that an invalid configuration is JSON or YAML, from its first characters, to give a helpful error. */
public final class OtherFormat {

    /** Matches the start of a JSON object: an opening brace, a quoted key and a colon. */
    private static final Pattern JSON = Pattern.compile("[\\s\\[]*+\\{\\s*+(\"[^\"\\n]*+\"\\s*+:)");

    /** Matches a typical first line of YAML: a key followed by a colon, or the document marker "---". */
    private static final Pattern YAML = Pattern.compile("---|(?:- +)?+\"?[A-Za-z_][\\w.-]*+\"?:(?:\\s|$)");

    private OtherFormat() {}

    /** Returns an error if the text looks like JSON or YAML instead of EDN. */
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
