package io.weir.config;

import io.weir.model.NodeLocation;
import io.weir.model.SavedText;
import io.weir.model.Settings;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Extracts the pin path and admin API settings from an invalid file, so the CLI can still reach the running node. */
public final class DamagedFile {

    /** Matches one EDN token: a comment, a single-line string, the discard marker #_, a bracket or a word. */
    private static final Pattern TOKEN =
            Pattern.compile(";.*|\"(?:[^\"\\\\\\n]++|\\\\.)*+\"|#_|[\\[\\]{}()]|[^\\s,\\[\\]{}()\";]+");

    /** The :admin-api options to recover. :bind must be last, because validating it needs the API key. */
    private static final List<String> ADMIN_KEYS =
            List.of(":port", ":api-key", ":api-key-file", ":read-only-key-file", ":tls", ":bind");

    private DamagedFile() {}

    public static Optional<NodeLocation> location(Path file) {
        if (!Files.isRegularFile(file)) {
            return Optional.empty(); // it may be a pipe, which cannot be read a second time
        }
        try (InputStream stream = Files.newInputStream(file)) {
            return Optional.of(location(SavedText.decodeLeniently(stream.readNBytes(ConfigFile.MAX_BYTES))));
        } catch (IOException unreadable) {
            return Optional.empty();
        }
    }

    static NodeLocation location(String text) {
        Stream<String> all = TOKEN.matcher(text).results().map(MatchResult::group);
        List<String> tokens =
                withoutDiscarded(all.filter(token -> !token.startsWith(";")).toList());
        List<String> section = valueAfter(tokens, tokens.indexOf(":admin-api"));
        boolean isEnabled = !section.isEmpty() && !entry(section, ":enabled").equals(":enabled false");
        String admin = ":enabled " + isEnabled;
        for (String key : ADMIN_KEYS) {
            String candidate = admin + " " + entry(section, key);
            admin = parse(":admin-api {" + candidate + "}").isPresent() ? candidate : admin;
        }
        String pinPath = ":pin-path " + String.join(" ", valueAfter(tokens, tokens.indexOf(":pin-path")));
        return new NodeLocation(
                parse(pinPath).orElse(Settings.DEFAULT).pinPath(),
                parse(":admin-api {" + admin + "}").orElseThrow().control().adminApi());
    }

    private static Optional<Settings> parse(String settings) {
        try {
            return Optional.of(ConfigFile.parse("{:proxies [] :settings {" + settings + "}}", "")
                    .settings());
        } catch (ConfigException invalid) {
            return Optional.empty();
        }
    }

    private static List<String> withoutDiscarded(List<String> tokens) {
        List<String> kept = new ArrayList<>();
        int discards = 0;
        for (int i = 0; i < tokens.size(); i++) {
            if (tokens.get(i).equals("#_")) {
                discards++;
            } else if (discards > 0) {
                discards--;
                i = skipValue(tokens, i) - 1;
            } else {
                kept.add(tokens.get(i));
            }
        }
        return kept;
    }

    private static String entry(List<String> map, String key) {
        for (int i = 1; i < map.size(); i = skipValue(map, i)) {
            if (map.get(i).equals(key)) {
                return key + " " + String.join(" ", valueAfter(map, i));
            }
        }
        return "";
    }

    private static List<String> valueAfter(List<String> tokens, int key) {
        return key < 0 ? List.of() : tokens.subList(key + 1, skipValue(tokens, key + 1));
    }

    /** Skips one EDN value, and returns the next token's index. Returns the list size if a bracket is unclosed. */
    private static int skipValue(List<String> tokens, int begin) {
        int depth = 0;
        for (int i = begin; i < tokens.size(); i++) {
            depth += switch (tokens.get(i)) {
                case "{", "[", "(" -> 1;
                case "}", "]", ")" -> -1;
                default -> 0;
            };
            if (depth <= 0) {
                return i + 1;
            }
        }
        return tokens.size();
    }
}
