package io.weir.admin;

import io.weir.admin.HttpError.Detail;
import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.model.MappedList;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Converts configuration parser errors to admin API errors. */
public final class ConfigCodec {

    private static final Pattern MAP = Pattern.compile("\\{(:(?:[^{}]|\\{…})*)}");
    private static final Pattern FORM = Pattern.compile("\"[^\"]*\"|\\[[^\\]]*]|\\S+");

    /** Matches an EDN keyword or a quoted string. Strings are matched only so that keywords inside them are skipped. */
    private static final Pattern KEYWORD = Pattern.compile("\"[^\"]*\"|(?<![\\w:]):([a-z][a-z0-9-]*)");

    private ConfigCodec() {}

    public static HttpError toHttpError(ConfigException refused) {
        String file = refused.fileName();
        return HttpError.invalid(MappedList.of(refused.errors(), error -> {
            ConfigError withoutPath = new ConfigError("", error.line(), error.message());
            return new Detail(error.path(), file.isEmpty() ? toJsonSyntax(error.message()) : withoutPath.render(file));
        }));
    }

    /**
     * Rewrites configuration error messages from EDN to JSON syntax, for callers that sent JSON. {@code write :tcp}
     * becomes {@code write "tcp"}, and {@code {:ip "10.0.0.1"}} becomes {@code {"ip": "10.0.0.1"}}.
     */
    static String toJsonSyntax(String message) {
        String maps = MAP.matcher(message).replaceAll(map -> Matcher.quoteReplacement(jsonObject(map.group(1))));
        return KEYWORD.matcher(maps)
                .replaceAll(match ->
                        Matcher.quoteReplacement(match.group(1) == null ? match.group() : '"' + match.group(1) + '"'))
                .replace("a vector", "a list")
                .replace("a map", "an object");
    }

    private static String jsonObject(String pairs) {
        List<String> forms =
                FORM.matcher(pairs).results().map(form -> form.group()).toList();
        List<String> fields = new ArrayList<>();
        for (int i = 0; i + 1 < forms.size(); i += 2) {
            fields.add('"' + forms.get(i).substring(1) + "\": " + forms.get(i + 1));
        }
        return "{" + String.join(", ", fields) + "}";
    }
}
