package io.weir.config.keys;

import io.weir.config.keys.PoolKeys.Persistence;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.CircuitBreaker;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyProtocol;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.WhenNoTarget;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

public final class ProxyKeys {

    private static final Kind<Duration> HELLO_TIMEOUT =
            Kind.millis(ProxyOption.MIN_HELLO_TIMEOUT_MS, ProxyOption.MAX_HELLO_TIMEOUT_MS);

    private static final Kind<WhenNoTarget> WHEN_NO_TARGET = Kind.oneOf(WhenNoTarget.class);
    private static final Kind<ProxyProtocol> PROXY_PROTOCOL = Kind.oneOf(ProxyProtocol.class);

    private static final Kind<List<IpAddress>> LISTED_SOURCES = Kind.nonEmptyVectorOf(
            Kind.address().unicast(ip -> ip, "write an address at which the targets can reach this host"),
            "write :auto, or a vector of addresses such as [\"10.0.0.81\"]");

    /** Accepts a list of source NAT addresses, or {@code :auto}, which is read as an empty list. */
    static final Kind<List<IpAddress>> SOURCE_ADDRESSES = Kind.orAuto(LISTED_SOURCES)
            .as(list -> list.orElse(List.of()), CommonKinds::nonEmpty)
            .checked((value, addresses) -> value.attempt(
                    () -> Settings.DEFAULT.withSourceAddresses(addresses).sourceAddresses()));

    public static final Structure<Proxy> STRUCTURE = parser(Settings.DEFAULT).named("Proxy");

    private final HealthCheck healthDefaults;
    private final TargetKinds targets;
    private final Kind<CircuitBreaker> circuitBreaker;

    private ProxyKeys(Settings settings) {
        healthDefaults = settings.control().health().defaults();
        targets = new TargetKinds(new GroupKind(healthDefaults, Optional.empty()));
        circuitBreaker = ControlKeys.CIRCUIT_BREAKER.withDefaults(
                settings.control().circuitBreaker().orElse(CircuitBreaker.DEFAULT));
    }

    private static final class TargetKinds {
        private final Kind<Group> group;
        private final Kind<List<SourceRoute>> sourceRoutes;
        private final Kind<List<SniRoute>> sniRoutes;

        TargetKinds(GroupKind group) {
            this.group = group;
            sourceRoutes = Kind.vectorOf(
                    RouteKeys.sourceRoute(group), "write a vector of {:source \"10.0.0.0/8\" :target {…}}");
            sniRoutes = Kind.vectorOf(
                    RouteKeys.sniRoute(group), "write a vector of {:sni-hostname \"example.com\" :target {…}}");
        }
    }

    /** Returns the parser for a proxy. Keys that the proxy omits get their defaults from {@code settings}. */
    public static Structure<Proxy> parser(Settings settings) {
        return Structure.of("a proxy is a map with :name, :listen and :default-target", new ProxyKeys(settings)::read);
    }

    private TargetKinds targets(Optional<Listen> listen, Optional<HealthCheck> check) {
        boolean needsOwnReaders =
                check.isPresent() || listen.filter(Listen::hasPorts).isPresent();
        return needsOwnReaders ? new TargetKinds(new GroupKind(check.orElse(healthDefaults), listen)) : targets;
    }

    private Optional<Proxy> read(Keys<Proxy> keys) {
        Optional<String> name = keys.key("name", "unique name, 1–64 characters of `[A-Za-z0-9._-]`")
                .required(CommonKinds.NAME, CommonKinds.NAME_HINT, Proxy::name);
        Optional<Listen> listen = keys.key("listen", "").required(ListenKeys.STRUCTURE, ListenKeys.HINT, Proxy::listen);
        OptionKeys options = new OptionKeys(keys);
        options.key("local-clients", "also serve clients that run on this host").flag(ProxyOption.LOCAL_CLIENTS);
        Optional<HealthCheck> check = options.key(
                        "health-check", "a HEALTH-CHECK map, which turns on checks for this proxy")
                .maybe(
                        HealthCheckKeys.STRUCTURE.withDefaults(healthDefaults),
                        "no checks, unless `:health-check-enabled` is set",
                        ProxyOption.HEALTH_CHECK);
        TargetKinds kinds = targets(listen, check);
        Optional<Group> defaultGroup = keys.key("default-target", "backend servers: a TARGET, or a vector of them")
                .required(kinds.group, "write the backend servers, such as \"10.0.0.1:8080\"", Proxy::defaultGroup);
        List<SourceRoute> bySource = keys.key(
                        "source-routes",
                        "vector of SOURCE-ROUTE maps, which choose targets by client address; the longest prefix wins")
                .omitDefault(kinds.sourceRoutes, List.of(), "none", Proxy::sourceRoutes);
        List<SniRoute> byName = keys.key("sni-routes", "vector of SNI-ROUTE")
                .omitDefault(kinds.sniRoutes, List.of(), "none", Proxy::sniRoutes);
        options.key("hello-timeout-ms", "how long SNI routing waits for the TLS ClientHello")
                .maybe(HELLO_TIMEOUT, "3000", ProxyOption.HELLO_TIMEOUT);
        options.key(
                        "when-no-name",
                        "how to treat a client that sends no readable TLS ClientHello. `:default` uses the default target, and `:reject` resets the client")
                .oneOf(ProxyOption.WHEN_NO_NAME);
        Persistence persistence = keys.key(
                        "session-persistence", "keep each client on one target: `true` or a PERSISTENCE map")
                .optional(Persistence.KIND, Persistence.NONE, Persistence::of);
        options.set(ProxyOption.STORED_PERSISTENCE, persistence.stored());
        Optional<CircuitBreaker> breaker = keys.key("circuit-breaker", "the proxy's CIRCUIT-BREAKER")
                .maybe(circuitBreaker, "from SETTINGS", Proxy::circuitBreaker);
        WhenNoTarget whenNoTarget = keys.key(
                        "when-no-target",
                        "if no target is available, `:drop` discards packets, and `:reject` sends a TCP reset or ICMP error")
                .optional(WHEN_NO_TARGET, WhenNoTarget.DROP, Proxy::whenNoTarget);
        readForwarding(keys, options, listen);
        readPerDatagram(keys, options, listen, !persistence.equals(Persistence.NONE));
        PoolKeys.read(options);
        keys.close();
        if (lacks(listen, Protocol.TCP) && !byName.isEmpty()) {
            keys.refuse("sni-routes", "this proxy does not listen on TCP, which SNI routes need");
        }
        if (name.isEmpty() || listen.isEmpty() || defaultGroup.isEmpty()) {
            return Optional.empty();
        }
        boolean isHashed = persistence.isHashed();
        Proxy proxy = options.applyTo(new Proxy(
                name.get(), listen.get(), defaultGroup.get(), bySource, byName, isHashed, breaker, whenNoTarget));
        checkSourceFamily(keys, proxy);
        return Optional.of(proxy);
    }

    private static void readForwarding(Keys<Proxy> keys, OptionKeys options, Optional<Listen> listen) {
        Mode mode = options.key("mode", "forwarding mode: destination NAT, full NAT or direct server return")
                .oneOf(ProxyOption.MODE);
        options.key(
                        "hairpin",
                        "in `:nat` mode, apply source NAT to clients in the target's subnet, so that replies pass through Weir")
                .flag(ProxyOption.HAIRPIN);
        Optional<Boolean> crossFamily = options.key(
                        "cross-family", "translate between IPv4 and IPv6 in `:full-nat` mode")
                .maybe(Kind.FLAG, "automatic", ProxyOption.CROSS_FAMILY);
        if (crossFamily.orElse(false) && mode != Mode.FULL_NAT) {
            keys.refuse("cross-family", "only full NAT translates between IPv4 and IPv6: write :mode :full-nat");
        }
        options.key("source-addresses", "source addresses for full NAT or tunnels, up to 16 per address family")
                .maybe(SOURCE_ADDRESSES, "from SETTINGS", ProxyOption.SOURCE_ADDRESSES);
        Optional<ProxyProtocol> header = options.key(
                        "proxy-protocol", "PROXY protocol version for TCP connections and health checks")
                .maybe(PROXY_PROTOCOL, "none", ProxyOption.PROXY_PROTOCOL);
        options.key("encapsulation", "tunnel type in `:dsr` mode; `:none` forwards by MAC address")
                .oneOf(ProxyOption.ENCAPSULATION);
        options.key("gue-port", "the targets' UDP port for `:gue`").optional(Kind.PORT, ProxyOption.GUE_PORT);
        options.key("announce", "announce the VIP over BGP always, or only while a target is healthy")
                .oneOf(ProxyOption.ANNOUNCE);
        if (header.isPresent() && lacks(listen, Protocol.TCP)) {
            keys.refuse(
                    "proxy-protocol", "this proxy does not listen on TCP, and datagrams get no header: leave it out");
        }
    }

    private static void readPerDatagram(
            Keys<Proxy> keys, OptionKeys options, Optional<Listen> listen, boolean isPersistent) {
        if (!options.key("per-datagram", "balance each UDP datagram separately").flag(ProxyOption.PER_DATAGRAM)) {
            return;
        }
        if (lacks(listen, Protocol.UDP)) {
            keys.refuse("per-datagram", "this proxy does not listen on UDP: add :udp to :protocols, or leave it out");
        } else if (isPersistent) {
            keys.refuse(
                    "per-datagram", ":session-persistence keeps each client on one target: leave out one of the two");
        }
    }

    /** Whether the listener was parsed successfully but lacks this protocol. */
    private static boolean lacks(Optional<Listen> listen, Protocol protocol) {
        return listen.isPresent() && !listen.get().protocols().contains(protocol);
    }

    /** Reports an error if no NAT source address is in the same address family as the VIPs. */
    private static void checkSourceFamily(Keys<Proxy> keys, Proxy proxy) {
        List<IpAddress> sources = proxy.option(ProxyOption.SOURCE_ADDRESSES).orElse(List.of());
        if (sources.isEmpty() || proxy.crossesFamilies()) {
            return;
        }
        Optional<IpAddress.Family> family = proxy.listen().family();
        if (family.isPresent() && sources.stream().noneMatch(source -> source.family() == family.get())) {
            String problem = "none of them has the family of the VIP "
                    + proxy.listen().address().orElseThrow();
            keys.refuse("source-addresses", problem + ": write one that has, or :auto");
        }
    }
}
