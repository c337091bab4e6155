package io.weir.node.host;

import io.weir.dataplane.host.RoutesToTargets;
import io.weir.engine.CachedRead;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import io.weir.model.Outage;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.node.host.FilterChecks.Service;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds host settings that block Weir's traffic, or that let clients bypass Weir and reach the targets directly. */
public final class HostProblems {

    private final FilterChecks hostChecks = FilterChecks.ofThisHost();
    private final Settings settings;
    private final List<Proxy> proxies;
    private final Map<String, Set<Endpoint>> targetsByProxy = new HashMap<>();
    /** The outgoing interfaces of the targets that {@link #findPaths} has looked up. */
    private final Map<Endpoint, String> paths = new HashMap<>();

    private HostProblems(Desired desired) {
        this.settings = desired.settings();
        this.proxies = HostListeners.expand(desired).proxies();
        desired.proxies().forEach(proxy -> addTargets(proxy, proxy.fixedEndpoints()));
    }

    private HostProblems(Snapshot snapshot) {
        Stream<Proxy> running = snapshot.proxies().stream().map(Snapshot.ProxyStatus::proxy);
        this.settings = snapshot.settings().orElse(Settings.DEFAULT);
        this.proxies = HostListeners.expand(running).toList();
        snapshot.proxies().forEach(status -> addTargets(status.proxy(), status.endpoints()));
    }

    private void addTargets(Proxy proxy, Stream<Endpoint> targets) {
        targetsByProxy.put(proxy.name(), targets.collect(Collectors.toSet()));
    }

    private Set<Endpoint> targets(Proxy proxy) {
        return targetsByProxy.getOrDefault(proxy.name(), Set.of());
    }

    private Set<Endpoint> targetsOfAll(Predicate<Proxy> filter) {
        Set<Endpoint> all = new HashSet<>();
        proxies.stream().filter(filter).forEach(proxy -> all.addAll(targets(proxy)));
        return all;
    }

    private List<Service> services(Predicate<Proxy> filter) {
        return proxies.stream()
                .filter(filter)
                .map(proxy -> new Service(proxy.listen(), targets(proxy)))
                .toList();
    }

    /** Caches the routes to the targets of the selected proxies. Each new target costs a kernel query. */
    private void findPaths(Predicate<Proxy> filter) {
        Set<Endpoint> missing = targetsOfAll(filter);
        missing.removeAll(paths.keySet());
        paths.putAll(new HostView().paths(missing));
    }

    private List<Finding> checkFirewall(Predicate<String> handlesReplies) {
        if (hostChecks.mayDropReplies()) {
            findPaths(_ -> true);
        }
        return hostChecks.check(services(_ -> true), paths, handlesReplies);
    }

    private static boolean isNatMode(Proxy proxy) {
        return proxy.option(ProxyOption.MODE) == Mode.NAT;
    }

    private List<Finding> problems(Predicate<String> handlesReplies) {
        findPaths(Proxy::translatesSource);
        return concat(checkFirewall(handlesReplies), checkSources(sources -> sources.problems(handlesReplies)));
    }

    /** Warns if clients can bypass Weir, if some clients cannot be served, or if a failover would break connections. */
    private List<Finding> risks(Supplier<Optional<Set<IpAddress>>> floatingIps) {
        findPaths(_ -> true);
        Optional<Finding> exposed = settings.guards().protectTargets()
                ? Optional.empty()
                : ExposedTargets.forFirewall(hostChecks.firewall()).check(services(HostProblems::isNatMode), paths);
        // Every proxy asks for the floating IPs, and reading them means finding and parsing keepalived's configuration.
        var cachedIps = new CachedRead<>(floatingIps, Duration.ofMinutes(1), System::nanoTime);
        return concat(exposed.stream().toList(), checkSources(sources -> sources.risks(cachedIps)));
    }

    private List<Finding> problemsAndRisks(Predicate<String> handlesReplies) {
        return concat(problems(handlesReplies), risks(HeldVips::configuredVips));
    }

    private List<Finding> checkSources(Function<SourceChecks, Stream<Finding>> check) {
        try (RoutesToTargets routes = new RoutesToTargets()) {
            HostAddresses addresses = HostAddresses.read();
            return HostListeners.mergeCrossFamily(proxies.stream())
                    .map(proxy -> new SourceChecks(proxy, targets(proxy), settings, addresses, paths, routes::to))
                    .flatMap(check)
                    .distinct()
                    .limit(FilterChecks.MAX_FINDINGS)
                    .toList();
        }
    }

    /** Finds host settings that would block or endanger this configuration's traffic. Does not resolve host names. */
    public static List<Finding> beforeStart(Desired desired) {
        return new HostProblems(desired).problemsAndRisks(handlesReplies(desired));
    }

    /** Finds firewall and ARP settings that block traffic. Does not check NAT or tunnel source addresses. */
    public static List<Finding> checkFirewall(Desired desired) {
        return new HostProblems(desired).checkFirewall(handlesReplies(desired));
    }

    private static Predicate<String> handlesReplies(Desired desired) {
        Set<String> listening = HostListeners.interfaces(desired);
        Optional<List<String>> replies = desired.settings().replyInterfaces();
        return name ->
                listening.contains(name) || replies.isEmpty() || replies.get().contains(name);
    }

    /**
     * Returns the warnings about this host for {@code weir setup --from}. Assumes that keepalived manages the source
     * NAT addresses, because setup is about to configure it that way.
     */
    public static List<String> setupWarnings(Desired desired) {
        List<IpAddress> sources = desired.settings().sourceAddresses();
        Supplier<Optional<Set<IpAddress>>> floatingIps = () -> HeldVips.configuredVips()
                .map(vips -> Stream.concat(vips.stream(), sources.stream()).collect(Collectors.toSet()));
        return Finding.texts(new HostProblems(desired).risks(floatingIps));
    }

    /** Finds host settings that block traffic on the given interfaces. Does not resolve host names. */
    public static List<Finding> of(Desired desired, Set<String> attached) {
        HostProblems check = new HostProblems(desired);
        Set<Family> families = HostAddresses.read().remoteFamilies(check.targetsOfAll(HostProblems::isNatMode));
        List<Outage> forwardingOff = Forwarding.ofThisHost().outages(attached, families);
        return concat(Finding.of(Finding.Level.PROBLEM, forwardingOff), check.problems(attached::contains));
    }

    /** Lists the host settings that block a running node's traffic. Does not check IP forwarding. Never throws. */
    public static List<String> of(Snapshot snapshot) {
        return describe(() -> new HostProblems(snapshot).problems(attached(snapshot)::contains));
    }

    /** Lists the host settings that block a newly started node's traffic, followed by any warnings. Never throws. */
    public static List<String> atStart(Snapshot snapshot) {
        return describe(() -> new HostProblems(snapshot).problemsAndRisks(attached(snapshot)::contains));
    }

    public static List<String> describe(Supplier<List<Finding>> check) {
        try {
            return Finding.texts(check.get());
        } catch (RuntimeException e) { // for example, too many open files, or an unreadable configuration
            return List.of("cannot check this host for settings that block traffic: " + e.getMessage());
        }
    }

    private static List<Finding> concat(List<Finding> first, List<Finding> second) {
        return Stream.concat(first.stream(), second.stream()).toList();
    }

    private static Set<String> attached(Snapshot snapshot) {
        return snapshot.hooks().stream()
                .filter(hook -> hook.attached().isPresent())
                .map(HookStatus::interfaceName)
                .collect(Collectors.toSet());
    }
}
