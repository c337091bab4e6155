package io.weir.config.keys;

import io.weir.config.schema.HostName;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.Cidr;
import io.weir.model.Group;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

public final class RouteKeys {

    private static final String SOURCE_HINT = "write a prefix, an address or a host name as a string";
    private static final String HOSTNAME_HINT = "write a DNS name as a string, *. may be its first label";

    public static final Kind<Source> SOURCE = Kind.parsed(RouteKeys::source, Source::text, SOURCE_HINT);
    public static final Kind<String> HOSTNAME = Kind.parsed(SniRoute::normalised, HOSTNAME_HINT);

    private static final Map<String, Object> TARGETS_ONCE = JsonSchema.exactlyOneOf(List.of("target", "targets"));

    /**
     * The schema of a source route, for output only. To parse a route, use {@link #sourceRoute}, which can apply the
     * defaults that the route inherits from its proxy.
     */
    public static final Structure<SourceRoute> SOURCE_ROUTE = sourceRoute(GroupKind.ANY);

    public static final Structure<SniRoute> SNI_ROUTE = sniRoute(GroupKind.ANY);

    private RouteKeys() {}

    public static Structure<SourceRoute> sourceRoute(Kind<Group> group) {
        Structure<SourceRoute> structure = Structure.of("a source route is a map with :source and :target", keys -> {
            Optional<Source> source = keys.key(
                            "source", "client prefix, address or host name; names are resolved when the file is loaded")
                    .required(SOURCE, SOURCE_HINT, SourceRoute::source);
            Optional<Group> targets = targets(keys, group, route -> Optional.of(route.group()));
            boolean persistent = persistence(keys, SourceRoute::sessionPersistence);
            return source.isEmpty() || targets.isEmpty()
                    ? Optional.empty()
                    : Optional.of(new SourceRoute(source.get(), targets.get(), persistent));
        });
        return structure.named("SourceRoute", TARGETS_ONCE);
    }

    public static Structure<SniRoute> sniRoute(Kind<Group> group) {
        Structure<SniRoute> structure = Structure.of("an SNI route is a map with :sni-hostname and :target", keys -> {
            Optional<String> hostname = keys.key(
                            "sni-hostname",
                            "TLS server name; the wildcard in `*.example.com` matches exactly one label")
                    .required(HOSTNAME, HOSTNAME_HINT, SniRoute::hostname);
            Optional<Group> targets = targets(keys, group, route -> Optional.of(route.group()));
            boolean persistent = persistence(keys, SniRoute::sessionPersistence);
            return hostname.flatMap(name -> targets.map(pool -> new SniRoute(name, pool, persistent)));
        });
        return structure.named("SniRoute", TARGETS_ONCE);
    }

    /** Parses {@code :target} or its synonym {@code :targets}. Generated configurations use {@code :targets}. */
    private static <R> Optional<Group> targets(Keys<R> keys, Kind<Group> group, Function<R, Optional<Group>> value) {
        Optional<Group> singular = keys.key("target", "the route's backend servers: one or more TARGETs")
                .maybe(group, "required", _ -> Optional.empty());
        Optional<Group> plural =
                keys.key("targets", "another spelling of `:target`").maybe(group, "none", value);
        if (keys.has("target") == keys.has("targets")) {
            String found = keys.has("target") ? "both :target and :targets" : "neither :target nor :targets";
            return keys.refuse("found " + found + "; a route needs exactly one of them");
        }
        return singular.isPresent() ? singular : plural;
    }

    private static <R> boolean persistence(Keys<R> keys, Function<R, Boolean> value) {
        return keys.key("session-persistence", "session persistence for this route's clients")
                .optional(Kind.FLAG, false, value);
    }

    /** Parses a prefix or a host name. A bad address such as 10.0.0.300 is reported as an invalid prefix. */
    private static Source source(String text) {
        boolean isAddress = text.indexOf('/') >= 0 || text.indexOf(':') >= 0 || text.matches("[0-9.]*");
        return isAddress ? new Source.Prefix(Cidr.parse(text)) : new Source.Host(HostName.parse(text));
    }
}
