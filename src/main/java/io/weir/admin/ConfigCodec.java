package io.weir.admin;

import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.ConfigParts;
import io.weir.config.ConfigTree;
import io.weir.config.edn.Secrets;
import io.weir.model.Desired;
import io.weir.model.Settings;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Adapts the configuration's reader ({@link ConfigParts}) and writer ({@link ConfigTree}) to the admin API: responses
 * omit secrets, and configuration errors become an {@link HttpError} that lists all of them.
 */
public final class ConfigCodec {

    private ConfigCodec() {}

    /** The whole configuration, without secrets. */
    public static Map<String, Object> tree(Desired desired) {
        return HiddenSecrets.hide(ConfigTree.of(desired));
    }

    /** Like {@link #tree}, but also hides the arguments of {@code :commands}, for callers with the read-only key. */
    public static Map<String, Object> readOnlyTree(Desired desired) {
        Settings settings = desired.settings();
        return tree(
                new Desired(desired.proxies(), settings.withCommands(Secrets.withoutArguments(settings.commands()))));
    }

    /** Parses and normalizes an SNI route's server name, as given in a URL. */
    public static String sniHostname(String text) {
        return checked(() -> ConfigParts.sniHostname(text));
    }

    /** Runs the work, and converts any configuration errors that it throws into an {@link HttpError}. */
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
                                ? JsonWording.of(error.message())
                                : new ConfigError("", error.line(), error.message()).render(refused.fileName())))
                .toList());
    }
}
