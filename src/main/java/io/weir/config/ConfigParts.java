package io.weir.config;

import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.Excerpt;
import io.weir.config.edn.Lines;
import io.weir.config.keys.GroupKind;
import io.weir.config.keys.HealthCheckKeys;
import io.weir.config.keys.ProxyKeys;
import io.weir.config.keys.RouteKeys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Reader;
import io.weir.config.schema.Value;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Parses and validates a configuration, or a part of one, that an API client sends as JSON. The rules are the same as
 * for a file. Invalid input causes a {@link ConfigException}, with paths relative to the parsed part.
 *
 * <p>This class is the inverse of {@link ConfigTree}. The input is a tree of string-keyed maps, lists, strings, numbers
 * and booleans. {@code Optional.empty()} stands for JSON's null.
 */
public final class ConfigParts {

    private ConfigParts() {}

    public static ConfigFile file(Object tree) {
        return ConfigFile.read(edn(tree), "");
    }

    public static Proxy proxy(Object tree, Settings settings) {
        return read(tree, ProxyKeys.parser(settings));
    }

    public static SourceRoute sourceRoute(Object tree, Settings settings, Proxy proxy) {
        return read(tree, RouteKeys.sourceRoute(group(settings, proxy)));
    }

    public static SniRoute sniRoute(Object tree, Settings settings, Proxy proxy) {
        return read(tree, RouteKeys.sniRoute(group(settings, proxy)));
    }

    public static Group group(Object tree, Settings settings, Proxy proxy) {
        return read(tree, group(settings, proxy));
    }

    private static Kind<Group> group(Settings settings, Proxy proxy) {
        return new GroupKind(proxy.healthDefaults(settings), Optional.of(proxy.listen()));
    }

    public static HealthCheck healthCheck(Object tree, HealthCheck base) {
        return read(tree, HealthCheckKeys.STRUCTURE.withDefaults(base));
    }

    public static SourceRoute.Source source(String text) {
        return read(text, RouteKeys.SOURCE);
    }

    public static String sniHostname(String text) {
        return read(text, RouteKeys.HOSTNAME);
    }

    private static <T> T read(Object tree, Reader<T> reader) {
        ConfigFindings findings = new ConfigFindings(Lines.NONE);
        Optional<T> result = reader.read(new Value(edn(tree), "", findings));
        ConfigException.throwIfAny("", findings.errors());
        return result.orElseThrow();
    }

    static Edn edn(@Nullable Object tree) {
        return switch (tree) {
            case null -> new Edn.Nil(Edn.NO_LINE);
            case Map<?, ?> map -> {
                List<Edn.Entry> entries = new ArrayList<>();
                map.forEach((key, value) -> entries.add(new Edn.Entry(String.valueOf(key), edn(value))));
                yield new Edn.Table(entries, Edn.NO_LINE);
            }
            case List<?> list ->
                new Edn.Vector(list.stream().map(ConfigParts::edn).toList(), Edn.NO_LINE);
            case String text -> new Edn.Text(text, Edn.NO_LINE);
            case Integer number -> new Edn.Int(number, Edn.NO_LINE);
            case Long number -> new Edn.Int(number, Edn.NO_LINE);
            case Double number -> new Edn.Decimal(number, Edn.NO_LINE);
            case Boolean flag -> new Edn.Bool(flag, Edn.NO_LINE);
            case Optional<?> optional when optional.isEmpty() -> new Edn.Nil(Edn.NO_LINE);
            case Number number -> new Edn.Other("the number " + Excerpt.of(number.toString()), Edn.NO_LINE);
            default -> throw new IllegalArgumentException("no plain value: " + tree.getClass());
        };
    }
}
