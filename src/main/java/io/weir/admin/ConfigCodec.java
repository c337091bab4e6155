package io.weir.admin;

import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.ConfigParts;
import io.weir.config.ConfigTree;
import io.weir.config.edn.Secrets;
import io.weir.model.Desired;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Adapts the configuration's reader ({@link ConfigParts}) and writer ({@link ConfigTree}) to the admin API: responses
 * omit secrets, and configuration errors become an {@link HttpError} that lists all of them.
 */
public final class ConfigCodec {

    private static final Pattern MAP = Pattern.compile("\\{(:(?:[^{}]|\\{…})*)}");
    private static final Pattern FORM = Pattern.compile("\"[^\"]*\"|\\[[^\\]]*]|\\S+");

    /** Matches an EDN keyword or a quoted string. Strings are matched only so that keywords inside them are skipped. */
    private static final Pattern KEYWORD = Pattern.compile("\"[^\"]*\"|(?<![\\w:]):([a-z][a-z0-9-]*)");

    private ConfigCodec() {}

    /** Converts the whole configuration to nested maps, leaving out secrets. */
    public static Map<String, Object> tree(Desired desired) {
        return HiddenSecrets.hide(ConfigTree.of(desired));
    }

    /** Like {@link #tree}, but also hides the arguments of external commands, for read-only API clients. */
    public static Map<String, Object> readOnlyTree(Desired desired) {
        Settings settings = desired.settings();
        return tree(
                new Desired(desired.proxies(), settings.withCommands(Secrets.withoutArguments(settings.commands()))));
    }

    /** Parses and normalizes an SNI route's server name, as given in a URL. */
    public static String sniHostname(String text) {
        return checked(() -> ConfigParts.sniHostname(text));
    }

    public static <T> T checked(Supplier<T> work) {
        try {
            return work.get();
        } catch (ConfigException refused) {
            throw refusal(refused);
        }
    }

    /** Converts configuration errors to an HTTP error, with line numbers if the configuration came from a file. */
    public static HttpError refusal(ConfigException refused) {
        return HttpError.invalid(refused.errors().stream()
                .map(error -> new HttpError.Detail(
                        error.path(),
                        refused.fileName().isEmpty()
                                ? inJsonWords(error.message())
                                : new ConfigError("", error.line(), error.message()).render(refused.fileName())))
                .toList());
    }

    /**
     * Rewrites configuration error messages from EDN to JSON syntax, for callers that sent JSON. {@code write :tcp}
     * becomes {@code write "tcp"}, and {@code {:ip "10.0.0.1"}} becomes {@code {"ip": "10.0.0.1"}}.
     */
    static String inJsonWords(String message) {
        String maps = MAP.matcher(message).replaceAll(map -> Matcher.quoteReplacement(object(map.group(1))));
        return KEYWORD.matcher(maps)
                .replaceAll(found ->
                        Matcher.quoteReplacement(found.group(1) == null ? found.group() : '"' + found.group(1) + '"'))
                .replace("a vector", "a list")
                .replace("a map", "an object");
    }

    private static String object(String pairs) {
        List<String> forms =
                FORM.matcher(pairs).results().map(form -> form.group()).toList();
        List<String> fields = new ArrayList<>();
        for (int i = 0; i + 1 < forms.size(); i += 2) {
            fields.add('"' + forms.get(i).substring(1) + "\": " + forms.get(i + 1));
        }
        return "{" + String.join(", ", fields) + "}";
    }
}
