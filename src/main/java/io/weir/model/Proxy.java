package io.weir.model;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A load-balanced service. A connection is routed by its TLS server name, or else by its client address, or else to
 * {@code defaultGroup}. If several source routes match, the longest prefix wins.
 *
 * <p>To change a proxy, use its {@code with} methods. They preserve its {@linkplain ProxyOption options}.
 *
 * @param sessionPersistence whether a client always gets the same target in {@code defaultGroup}
 * @param circuitBreaker empty to use the global setting
 */
public record Proxy(
        String name,
        Listen listen,
        Group defaultGroup,
        List<SourceRoute> sourceRoutes,
        List<SniRoute> sniRoutes,
        boolean sessionPersistence,
        Optional<CircuitBreaker> circuitBreaker,
        WhenNoTarget whenNoTarget) {

    /** The regular expression for the names of proxies. Names of targets, nodes and commands have the same form. */
    public static final String NAME_PATTERN = "[A-Za-z0-9._-]{1,64}";

    private static final Pattern NAME = Pattern.compile(NAME_PATTERN);

    public Proxy {
        sourceRoutes = List.copyOf(sourceRoutes);
        sniRoutes = AnnotatedList.copyOf(sniRoutes);
        if (!NAME.matcher(name).matches()) {
            throw new IllegalArgumentException("a proxy's name is 1 to 64 of [A-Za-z0-9._-], not '" + name + "'");
        }
    }

    /** Creates a proxy that drops connections if no target is available. */
    public Proxy(
            String name,
            Listen listen,
            Group defaultGroup,
            List<SourceRoute> sourceRoutes,
            List<SniRoute> sniRoutes,
            boolean sessionPersistence,
            Optional<CircuitBreaker> circuitBreaker) {
        this(
                name,
                listen,
                defaultGroup,
                sourceRoutes,
                sniRoutes,
                sessionPersistence,
                circuitBreaker,
                WhenNoTarget.DROP);
    }

    public Proxy withDefaultGroup(Group group) {
        return new Proxy(
                name, listen, group, sourceRoutes, sniRoutes, sessionPersistence, circuitBreaker, whenNoTarget);
    }

    public Proxy withListen(Listen other) {
        return new Proxy(
                name, other, defaultGroup, sourceRoutes, sniRoutes, sessionPersistence, circuitBreaker, whenNoTarget);
    }

    public Proxy withSourceRoutes(List<SourceRoute> routes) {
        return new Proxy(
                name, listen, defaultGroup, routes, sniRoutes, sessionPersistence, circuitBreaker, whenNoTarget);
    }

    public Proxy withSniRoutes(List<SniRoute> routes) {
        return with(routes, options());
    }

    private Proxy with(List<SniRoute> plainRoutes, Map<ProxyOption<?>, Object> options) {
        List<SniRoute> routes = AnnotatedList.of(plainRoutes, Map.copyOf(options), Map.of());
        return new Proxy(
                name, listen, defaultGroup, sourceRoutes, routes, sessionPersistence, circuitBreaker, whenNoTarget);
    }

    public Proxy with(WhenNoTarget action) {
        return new Proxy(
                name, listen, defaultGroup, sourceRoutes, sniRoutes, sessionPersistence, circuitBreaker, action);
    }

    /** @throws IllegalArgumentException if the option does not allow the value */
    public <T> Proxy with(ProxyOption<T> option, T value) {
        option.check(value);
        if (value.equals(option(option))) {
            return this;
        }
        Map<ProxyOption<?>, Object> options = new HashMap<>(options());
        options.put(option, value);
        options.remove(option, option.defaultValue());
        return with(sniRoutes, options);
    }

    /** The option's value, or its default. */
    @SuppressWarnings("unchecked") // with(option, value) stores only values of the option's type
    public <T> T option(ProxyOption<T> option) {
        return (T) options().getOrDefault(option, option.defaultValue());
    }

    private Map<ProxyOption<?>, Object> options() {
        return AnnotatedList.note(sniRoutes, Map.of());
    }

    public ControlPlane.Algorithm algorithm(Settings settings) {
        return option(ProxyOption.ALGORITHM)
                .orElse(settings.control().loadBalancing().algorithm());
    }

    public List<String> withLoopback(List<String> interfaces) {
        return option(ProxyOption.LOCAL_CLIENTS) && !interfaces.contains("lo")
                ? Stream.concat(interfaces.stream(), Stream.of("lo")).toList()
                : interfaces;
    }

    public boolean isChecked(Settings settings) {
        return settings.control().health().enabled()
                || option(ProxyOption.HEALTH_CHECK).isPresent();
    }

    public CircuitBreaker circuitBreaker(Settings settings) {
        return circuitBreaker().or(settings.control()::circuitBreaker).orElse(CircuitBreaker.DEFAULT);
    }

    /** Returns the health check for targets that do not define their own check. */
    public HealthCheck healthDefaults(Settings settings) {
        return option(ProxyOption.HEALTH_CHECK)
                .orElse(settings.control().health().defaults());
    }

    /** Whether the proxy applies source NAT to some or all connections. */
    public boolean translatesSource() {
        return option(ProxyOption.MODE) == Mode.FULL_NAT
                || (option(ProxyOption.MODE) == Mode.NAT && option(ProxyOption.HAIRPIN));
    }

    /** How packets reach the targets in direct server return; empty in the other modes. */
    public Optional<DirectReturn> directReturn() {
        if (option(ProxyOption.MODE) != Mode.DSR) {
            return Optional.empty();
        }
        Encapsulation encapsulation = option(ProxyOption.ENCAPSULATION);
        return Optional.of(
                new DirectReturn(encapsulation, encapsulation == Encapsulation.GUE ? option(ProxyOption.GUE_PORT) : 0));
    }

    /** Whether packets reach the targets through a tunnel. If so, client and target may differ in IP version. */
    public boolean hasTunnel() {
        return directReturn().filter(DirectReturn::isTunnel).isPresent();
    }

    /**
     * Whether clients and targets may use different IP versions in full NAT. Unless configured, this is turned on when
     * needed, such as for an IPv6 VIP with only IPv4 targets.
     */
    public boolean crossesFamilies() {
        return option(ProxyOption.MODE) == Mode.FULL_NAT
                && option(ProxyOption.CROSS_FAMILY)
                        .orElseGet(() -> listen.addresses().stream()
                                .anyMatch(vip -> !Rules.mayServe(defaultGroup, vip.family())));
    }

    /**
     * Returns the configured source NAT addresses, sorted. If none is an IPv4 address, Weir chooses the IPv4 source
     * automatically, and likewise for IPv6.
     */
    public List<IpAddress> sourceAddresses(Settings settings) {
        List<IpAddress> common = translatesSource() ? settings.sourceAddresses() : List.of();
        List<IpAddress> listed = option(ProxyOption.SOURCE_ADDRESSES).orElse(common);
        return translatesSource() || hasTunnel() ? listed.stream().sorted().toList() : List.of();
    }

    public Stream<Group> groups() {
        if (sourceRoutes.isEmpty() && sniRoutes.isEmpty()) {
            return Stream.of(defaultGroup);
        }
        Stream<Group> ofRoutes = Stream.concat(
                sourceRoutes.stream().map(SourceRoute::group),
                sniRoutes.stream().map(SniRoute::group));
        return Stream.concat(Stream.of(defaultGroup), ofRoutes);
    }

    /** Returns the targets of all groups. A target can occur several times. */
    public Stream<Target> targets() {
        return groups().map(Group::targets).mapMulti(List::forEach);
    }

    /** Like {@code targets().anyMatch(test)}, but avoids streams, because it runs on every configuration change. */
    boolean hasTarget(Predicate<Target> test) {
        if (defaultGroup.hasTarget(test)) {
            return true;
        }
        for (int i = 0; i < sourceRoutes.size(); i++) {
            if (sourceRoutes.get(i).group().hasTarget(test)) {
                return true;
            }
        }
        for (int i = 0; i < sniRoutes.size(); i++) {
            if (sniRoutes.get(i).group().hasTarget(test)) {
                return true;
            }
        }
        return false;
    }

    private boolean hasNamedTargets() {
        return hasTarget(target -> target.destination() instanceof Destination.Named);
    }

    /** Whether any target omits its port. Such a target is reached on the port that the client connected to. */
    public boolean hasTargetsWithoutPort() {
        return listen.hasPorts() && hasTarget(Rules::omitsPort);
    }

    /** Returns all host names that the proxy's targets and source routes use. */
    public Stream<String> hosts() {
        return withSourceHosts(names());
    }

    /** Returns the host names that must resolve: all {@link #hosts} except those of optional targets. */
    public Stream<String> requiredHosts() {
        if (!hasNamedTargets()) {
            return hosts();
        }
        return withSourceHosts(groups().flatMap(group ->
                names(group.targets().stream()).filter(name -> !group.optional().contains(name))));
    }

    private Stream<String> withSourceHosts(Stream<Destination.Named> names) {
        List<String> sources = new ArrayList<>();
        for (SourceRoute route : sourceRoutes) {
            if (route.source() instanceof SourceRoute.Source.Host host) {
                sources.add(host.name());
            }
        }
        Stream<String> hosts = names.map(Destination.Named::host);
        return sources.isEmpty() ? hosts : Stream.concat(hosts, sources.stream());
    }

    /** Returns the targets that are given by host name or by a {@link TargetSource}. May contain duplicates. */
    public Stream<Destination.Named> names() {
        return hasNamedTargets() ? names(targets()) : Stream.empty();
    }

    private static Stream<Destination.Named> names(Stream<Target> targets) {
        return targets.map(Target::destination)
                .filter(Destination.Named.class::isInstance)
                .map(Destination.Named.class::cast);
    }

    /** Returns the targets that are configured by IP address, not by host name. The result may have duplicates. */
    public Stream<Endpoint> fixedEndpoints() {
        return targets()
                .filter(target -> target.destination() instanceof Destination.Fixed)
                .map(target -> ((Destination.Fixed) target.destination()).endpoint());
    }

    @Override
    public boolean equals(Object other) {
        return this == other || other instanceof Proxy proxy && values().equals(proxy.values());
    }

    @Override
    public int hashCode() {
        return values().hashCode();
    }

    @Override
    public String toString() {
        return ("Proxy[name=%s, listen=%s, defaultGroup=%s, sourceRoutes=%s, sniRoutes=%s, sessionPersistence=%s,"
                        + " circuitBreaker=%s, whenNoTarget=%s, options=%s]")
                .formatted(values().toArray());
    }

    private List<Object> values() {
        return Arrays.asList(
                name,
                listen,
                defaultGroup,
                sourceRoutes,
                sniRoutes,
                sessionPersistence,
                circuitBreaker,
                whenNoTarget,
                options());
    }
}
