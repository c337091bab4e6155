package io.weir.node.reload;

import io.weir.admin.ConfigCodec;
import io.weir.admin.HttpError;
import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.ConfigParts;
import io.weir.config.ConfigSchemas;
import io.weir.config.ConfigTree;
import io.weir.config.edn.Secrets;
import io.weir.model.Desired;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Reads and writes the configuration in requests and answers of the admin API. The rules are those of the configuration
 * file.
 */
public final class FileCodec implements ConfigCodec {

    @Override
    public Map<String, Object> schemas() {
        return ConfigSchemas.all();
    }

    @Override
    public Map<String, Object> tree(Desired desired) {
        return HiddenSecrets.hide(ConfigTree.of(desired));
    }

    @Override
    public Map<String, Object> readOnlyTree(Desired desired) {
        Settings settings = desired.settings();
        return tree(
                new Desired(desired.proxies(), settings.withCommands(Secrets.withoutArguments(settings.commands()))));
    }

    @Override
    public Map<String, Object> tree(Proxy proxy) {
        return ConfigTree.of(proxy);
    }

    @Override
    public Map<String, Object> tree(SourceRoute route) {
        return ConfigTree.of(route);
    }

    @Override
    public Map<String, Object> tree(SniRoute route) {
        return ConfigTree.of(route);
    }

    @Override
    public Proxy proxy(Object tree, Settings settings) {
        return checked(() -> ConfigParts.proxy(tree, settings));
    }

    @Override
    public SourceRoute sourceRoute(Object tree, Settings settings, Proxy proxy) {
        return checked(() -> ConfigParts.sourceRoute(tree, settings, proxy));
    }

    @Override
    public SourceRoute.Source source(String text) {
        return checked(() -> ConfigParts.source(text));
    }

    @Override
    public SniRoute sniRoute(Object tree, Settings settings, Proxy proxy) {
        return checked(() -> ConfigParts.sniRoute(tree, settings, proxy));
    }

    @Override
    public String sniHostname(String text) {
        return checked(() -> ConfigParts.sniHostname(text));
    }

    @Override
    public Group group(Object tree, Settings settings, Proxy proxy) {
        return checked(() -> ConfigParts.group(tree, settings, proxy));
    }

    @Override
    public HealthCheck healthCheck(Object tree, HealthCheck base) {
        return checked(() -> ConfigParts.healthCheck(tree, base));
    }

    @Override
    public <T> T checked(Supplier<T> reading) {
        try {
            return reading.get();
        } catch (ConfigException refused) {
            throw refusal(refused);
        }
    }

    /** Includes the line numbers if the configuration came from a file. */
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
