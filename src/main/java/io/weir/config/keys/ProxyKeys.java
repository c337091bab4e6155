package io.weir.config.keys;

import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Reader;
import io.weir.config.schema.Structure;
import io.weir.model.Announce;
import io.weir.model.CircuitBreaker;
import io.weir.model.Encapsulation;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Mode;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyProtocol;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.WhenNoName;
import io.weir.model.WhenNoTarget;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** The keys of a proxy. */
public final class ProxyKeys {

    private static final String NAMES = "names are 1 to 64 of A-Z a-z 0-9 . _ -";
    private static final Kind<String> NAME = Kind.text("[A-Za-z0-9._-]{1,64}", NAMES);
    private static final Kind<Duration> HELLO_TIMEOUT =
            Kind.millis(ProxyOption.MIN_HELLO_TIMEOUT_MS, ProxyOption.MAX_HELLO_TIMEOUT_MS);

    private static final String SOME_ADDRESSES = "write :auto, or a vector of addresses such as [\"10.0.0.81\"]";

    /** {@code :auto} is the empty list. */
    static final Kind<List<IpAddress>> SOURCE_ADDRESSES = sourceAddresses();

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
        UnaryOperator<Proxy> forwarding = forwarding(keys, listen);
        keys.close();
        boolean tcp = listen.map(all -> all.protocols().contains(Protocol.TCP)).orElse(true);
        if (!tcp && !byName.isEmpty()) {
            keys.refuse("sni-routes", "this proxy takes no TCP; TLS names come with TCP only");
        }
        return name.flatMap(called -> listen.flatMap(taken -> defaultGroup.map(
                        to -> new Proxy(called, taken, to, bySource, byName, persistent, breaker, whenNoTarget))))
                .map(proxy ->
                        proxy.with(ProxyOption.HELLO_TIMEOUT, helloTimeout).with(ProxyOption.WHEN_NO_NAME, whenNoName))
                .map(forwarding);
    }

    /** Reads the keys that say how packets reach the targets, and returns what sets them in a proxy. */
    private static UnaryOperator<Proxy> forwarding(Keys<Proxy> keys, Optional<Listen> listen) {
        Mode mode = keys.key(
                        "mode",
                        "with `:nat` targets see the client's address and must answer through Weir; with `:full-nat` they see one of Weir's; with `:dsr` they have the VIP and answer directly")
                .maybe(Kind.oneOf(Mode.class), "`:nat`", proxy -> changed(proxy, ProxyOption.MODE))
                .orElse(Mode.NAT);
        boolean hairpin = keys.key("hairpin", "in `:nat`, clients in a target's own network get a source address too")
                .maybe(Kind.flag(), "`false`", proxy -> changed(proxy, ProxyOption.HAIRPIN))
                .orElse(false);
        Optional<List<IpAddress>> sources = keys.key(
                        "source-addresses",
                        "what targets see in place of the client, or as a tunnel's outer source; up to 16 of each family. `:auto`: the VIP where it lies in the target's network, else this host's address on the route to the target")
                .maybe(SOURCE_ADDRESSES, "the settings'", proxy -> proxy.option(ProxyOption.SOURCE_ADDRESSES));
        Optional<ProxyProtocol> header = keys.key(
                        "proxy-protocol",
                        "`:v1` or `:v2`: TCP connections and health checks begin with the header of the PROXY protocol")
                .maybe(Kind.oneOf(ProxyProtocol.class), "none", proxy -> proxy.option(ProxyOption.PROXY_PROTOCOL));

        Encapsulation encapsulation = keys.key(
                        "encapsulation",
                        "in `:dsr`, `:none` reaches targets by their MAC addresses, `:ipip` and `:gue` through a tunnel")
                .maybe(Kind.oneOf(Encapsulation.class), "`:none`", proxy -> changed(proxy, ProxyOption.ENCAPSULATION))
                .orElse(Encapsulation.NONE);
        int guePort = keys.key("gue-port", "the targets' UDP port for `:gue`")
                .maybe(Kind.port(), "6080", proxy -> changed(proxy, ProxyOption.GUE_PORT))
                .orElse(ProxyOption.GUE_PORT.defaultValue());
        Announce announce = keys.key(
                        "announce",
                        "when BGP announces the VIP: `:always`, or `:when-healthy` while it has a healthy target")
                .maybe(Kind.oneOf(Announce.class), "`:always`", proxy -> changed(proxy, ProxyOption.ANNOUNCE))
                .orElse(Announce.ALWAYS);

        if (header.isPresent()
                && listen.filter(all -> !all.protocols().contains(Protocol.TCP)).isPresent()) {
            keys.refuse("proxy-protocol", "this proxy takes no TCP, and datagrams get no header: leave it out");
        }
        listen.flatMap(Listen::address)
                .filter(vip -> sources.filter(some ->
                                !some.isEmpty() && some.stream().noneMatch(source -> source.family() == vip.family()))
                        .isPresent())
                .ifPresent(vip -> keys.refuse(
                        "source-addresses",
                        "none of them has the family of the VIP " + vip + ": write one that has, or :auto"));
        return proxy -> proxy.with(ProxyOption.MODE, mode)
                .with(ProxyOption.HAIRPIN, hairpin)
                .with(ProxyOption.SOURCE_ADDRESSES, sources)
                .with(ProxyOption.PROXY_PROTOCOL, header)
                .with(ProxyOption.ENCAPSULATION, encapsulation)
                .with(ProxyOption.GUE_PORT, guePort)
                .with(ProxyOption.ANNOUNCE, announce);
    }

    private static <T> Optional<List<T>> some(List<T> items) {
        return items.isEmpty() ? Optional.empty() : Optional.of(items);
    }

    /** An option is not written with its default, so that earlier versions can read what does not use it. */
    private static <T> Optional<T> changed(Proxy proxy, ProxyOption<T> option) {
        return Optional.of(proxy.option(option)).filter(value -> !value.equals(option.defaultValue()));
    }

    private static Kind<List<IpAddress>> sourceAddresses() {
        Kind<Optional<List<IpAddress>>> listed = Kind.orAuto(Kind.atLeastOne(
                Kind.vectorOf(Kind.hostAddress("write an address that the targets reach this host by"), SOME_ADDRESSES),
                SOME_ADDRESSES));
        Reader<List<IpAddress>> reader = value -> listed.read(value).flatMap(some -> {
            try {
                return Optional.of(Settings.DEFAULT
                        .withSourceAddresses(some.orElse(List.of()))
                        .sourceAddresses());
            } catch (IllegalArgumentException refused) {
                return value.refuse(String.valueOf(refused.getMessage()));
            }
        });
        return Kind.of(reader, addresses -> listed.write(some(addresses)), listed::schema);
    }
}
