package io.weir.config.keys;

import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Keyword;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Reader;
import io.weir.config.schema.Structure;
import io.weir.model.CircuitBreaker;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.Listen;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.WhenNoName;
import io.weir.model.WhenNoTarget;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The keys of a proxy. */
public final class ProxyKeys {

    private static final String NAMES = "names are 1 to 64 of A-Z a-z 0-9 . _ -";
    private static final Kind<String> NAME = Kind.text("[A-Za-z0-9._-]{1,64}", NAMES);
    private static final Kind<Duration> HELLO_TIMEOUT =
            Kind.millis(ProxyOption.MIN_HELLO_TIMEOUT_MS, ProxyOption.MAX_HELLO_TIMEOUT_MS);

    public static final Structure<Proxy> STRUCTURE = under(Settings.DEFAULT).named("Proxy");

    private final HealthCheck healthDefaults;
    private final Targets targets;
    private final Kind<CircuitBreaker> circuitBreaker;

    private ProxyKeys(Settings settings) {
        healthDefaults = settings.control().health().defaults();
        targets = new Targets(healthDefaults, List.of());
        circuitBreaker = CircuitBreakerKeys.STRUCTURE.over(
                settings.control().circuitBreaker().orElse(CircuitBreaker.DEFAULT));
    }

    /** The kinds of value that contain targets. */
    private static final class Targets {
        private final Kind<Group> group;
        private final Kind<List<SourceRoute>> sourceRoutes;
        private final Kind<List<SniRoute>> sniRoutes;

        /** @param listener the ports of the listener, if it has several */
        Targets(HealthCheck healthDefaults, List<PortRange> listener) {
            group = new GroupKind(healthDefaults, listener);
            sourceRoutes =
                    Kind.vectorOf(RouteKeys.ofSources(group), "write a vector of {:source \"10.0.0.0/8\" :target {…}}");
            sniRoutes = Kind.vectorOf(
                    RouteKeys.ofNames(group), "write a vector of {:sni-hostname \"example.com\" :target {…}}");
        }
    }

    /** @param settings provide the defaults for keys that a proxy does not have */
    public static Structure<Proxy> under(Settings settings) {
        return Structure.of("a proxy is a map with :name, :listen and :default-target", new ProxyKeys(settings)::read);
    }

    private Targets targets(Optional<Listen> listen) {
        return listen.filter(Listen::hasPorts)
                .map(several -> new Targets(healthDefaults, several.ports()))
                .orElse(targets);
    }

    private Optional<Proxy> read(Keys<Proxy> keys) {
        Optional<String> name =
                keys.key("name", "unique, 1–64 of `[A-Za-z0-9._-]`").required(NAME, NAMES, Proxy::name);
        Optional<Listen> listen =
                keys.key("listen", "").required(ListenKeys.STRUCTURE, ListenKeys.ALLOWED, Proxy::listen);
        Targets kinds = targets(listen);
        Optional<Group> defaultGroup = keys.key("default-target", "a TARGET, or a vector of them")
                .required(
                        kinds.group,
                        "write where clients go, such as {:ip \"10.0.0.1\" :port 8080}",
                        Proxy::defaultGroup);
        List<SourceRoute> bySource = keys.key(
                        "source-routes", "a vector of SOURCE-ROUTE; the most specific source wins")
                .maybe(kinds.sourceRoutes, "none", proxy -> some(proxy.sourceRoutes()))
                .orElse(List.of());
        List<SniRoute> byName = keys.key("sni-routes", "a vector of SNI-ROUTE")
                .maybe(kinds.sniRoutes, "none", proxy -> some(proxy.sniRoutes()))
                .orElse(List.of());
        Optional<Duration> helloTimeout = keys.key(
                        "hello-timeout-ms", "how long a client of a proxy with SNI routes may say nothing")
                .maybe(
                        HELLO_TIMEOUT,
                        "3000; with `:when-no-name :reject` 30000",
                        proxy -> proxy.option(ProxyOption.HELLO_TIMEOUT));
        WhenNoName whenNoName = keys.key(
                        "when-no-name",
                        "a connection whose hello could not be read (silent, incomplete, no TLS) goes on as without SNI routes with "
                                + "`:default`, and is reset with `:reject`")
                .maybe(Kind.oneOf(WhenNoName.class), "`:default`", proxy -> changed(proxy, ProxyOption.WHEN_NO_NAME))
                .orElse(WhenNoName.DEFAULT);
        boolean persistent = keys.key(
                        "session-persistence",
                        "connections from one client address go to one target; a route may have its own value")
                .optional(Kind.flag(), false, Proxy::sessionPersistence);
        Optional<CircuitBreaker> breaker = keys.key("circuit-breaker", "CIRCUIT-BREAKER of this proxy")
                .maybe(circuitBreaker, "the settings'", Proxy::circuitBreaker);
        WhenNoTarget whenNoTarget = keys.key(
                        "when-no-target",
                        "`:drop` lets clients wait. `:reject` refuses a connection at once that no target can take "
                                + "(TCP reset, ICMP port unreachable); targets that have failed get none then")
                .optional(Kind.oneOf(WhenNoTarget.class), WhenNoTarget.DROP, Proxy::whenNoTarget);
        keys.key("mode", "how packets reach the targets; there is one mode")
                .maybe(mode(), "`:nat`", _ -> Optional.empty());
        keys.close();
        boolean tcp = listen.map(all -> all.protocols().contains(Protocol.TCP)).orElse(true);
        if (!tcp && !byName.isEmpty()) {
            keys.refuse("sni-routes", "this proxy takes no TCP; TLS names come with TCP only");
        }
        return name.flatMap(called -> listen.flatMap(taken -> defaultGroup.map(
                        to -> new Proxy(called, taken, to, bySource, byName, persistent, breaker, whenNoTarget))))
                .map(proxy ->
                        proxy.with(ProxyOption.HELLO_TIMEOUT, helloTimeout).with(ProxyOption.WHEN_NO_NAME, whenNoName));
    }

    private static <T> Optional<List<T>> some(List<T> items) {
        return items.isEmpty() ? Optional.empty() : Optional.of(items);
    }

    /** An option is not written with its default, so that earlier versions can read what does not use it. */
    private static <T> Optional<T> changed(Proxy proxy, ProxyOption<T> option) {
        return Optional.of(proxy.option(option)).filter(value -> !value.equals(option.defaultValue()));
    }

    private static Kind<Keyword> mode() {
        Reader<Keyword> reader = value -> switch (value.word().orElse("")) {
            case "nat" -> value.word().map(Keyword::new);
            case "full-nat", "dsr" ->
                value.refuse(
                        "the mode :" + value.word().orElseThrow() + " does not exist yet; write :nat or leave it out");
            default -> value.refuseFor("write :nat");
        };
        return Kind.of(reader, word -> word, () -> JsonSchema.type("string", "enum", List.of("nat")));
    }
}
