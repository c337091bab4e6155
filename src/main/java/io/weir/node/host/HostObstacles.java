package io.weir.node.host;

import io.weir.dataplane.host.RoutesToTargets;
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
import io.weir.node.host.Obstacles.Service;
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
public final class HostObstacles {

    private final Obstacles host = Obstacles.ofThisHost();
    private final Settings settings;
    private final List<Proxy> proxies;
    private final Map<String, Set<Endpoint>> targetsByProxy = new HashMap<>();
    /** The outgoing interfaces of the targets that {@link #findPaths} has looked up. */
    private final Map<Endpoint, String> paths = new HashMap<>();

    private HostObstacles(Desired desired) {
        this.settings = desired.settings();
        this.proxies = HostListeners.resolved(desired).proxies();
        desired.proxies().forEach(proxy -> addTargets(proxy, proxy.fixedEndpoints()));
    }

    private HostObstacles(Snapshot snapshot) {
        Stream<Proxy> running = snapshot.proxies().stream().map(Snapshot.ProxyStatus::proxy);
        this.settings = snapshot.settings().orElse(Settings.DEFAULT);
        this.proxies = HostListeners.resolved(running).toList();
        snapshot.proxies().forEach(status -> addTargets(status.proxy(), status.endpoints()));
    }

    private void addTargets(Proxy proxy, Stream<Endpoint> targets) {
        targetsByProxy.put(proxy.name(), targets.collect(Collectors.toSet()));
    }

    private Set<Endpoint> targets(Proxy proxy) {
        return targetsByProxy.getOrDefault(proxy.name(), Set.of());
    }

    private Set<Endpoint> targetsOfAll(Predicate<Proxy> selected) {
        Set<Endpoint> all = new HashSet<>();
        proxies.stream().filter(selected).forEach(proxy -> all.addAll(targets(proxy)));
        return all;
    }

    private List<Service> services(Predicate<Proxy> selected) {
        return proxies.stream()
                .filter(selected)
                .map(proxy -> new Service(proxy.listen(), targets(proxy)))
                .toList();
    }

    /** Caches the routes to the targets of the selected proxies. Each new target costs a kernel query. */
    private void findPaths(Predicate<Proxy> needed) {
        Set<Endpoint> missing = targetsOfAll(needed);
        missing.removeAll(paths.keySet());
        paths.putAll(new HostView().paths(missing));
    }

    private List<Finding> ofFirewall(Predicate<String> handlesReplies) {
        if (host.mayDropReplies()) {
            findPaths(_ -> true);
        }
        return host.of(services(_ -> true), paths, handlesReplies);
    }

    private static boolean isRouted(Proxy proxy) {
        return proxy.option(ProxyOption.MODE) == Mode.NAT;
    }

    private List<Finding> obstacles(Predicate<String> handlesReplies) {
        findPaths(Proxy::translatesSource);
        return concat(ofFirewall(handlesReplies), checkSources(sources -> sources.problems(handlesReplies)));
    }

    /** Warns if clients can bypass Weir, if some clients cannot be served, or if a failover would break connections. */
    private List<Finding> risks(Supplier<Optional<Set<IpAddress>>> moving) {
        findPaths(_ -> true);
        Optional<Finding> exposed = settings.guards().protectTargets()
                ? Optional.empty()
                : ExposedTargets.behind(host.firewall()).of(services(HostObstacles::isRouted), paths);
        return concat(exposed.stream().toList(), checkSources(sources -> sources.risks(moving)));
    }

    private List<Finding> obstaclesAndRisks(Predicate<String> handlesReplies) {
        return concat(obstacles(handlesReplies), risks(HeldVips::configuredVips));
    }

    private List<Finding> checkSources(Function<SourceObstacles, Stream<Finding>> check) {
        try (RoutesToTargets routes = new RoutesToTargets()) {
            HostAddresses addresses = HostAddresses.read();
            return HostListeners.rejoined(proxies.stream())
                    .map(proxy -> new SourceObstacles(proxy, targets(proxy), settings, addresses, paths, routes::to))
                    .flatMap(check)
                    .distinct()
                    .limit(Obstacles.MAX_FINDINGS)
                    .toList();
        }
    }

    /** Finds host settings that would block or endanger this configuration's traffic. Does not resolve host names. */
    public static List<Finding> beforeStart(Desired desired) {
        return new HostObstacles(desired).obstaclesAndRisks(handlesReplies(desired));
    }

    /** Finds firewall and ARP settings that block traffic. Does not check NAT or tunnel source addresses. */
    public static List<Finding> ofFirewall(Desired desired) {
        return new HostObstacles(desired).ofFirewall(handlesReplies(desired));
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
    public static List<String> exposures(Desired desired) {
        List<IpAddress> sources = desired.settings().sourceAddresses();
        Supplier<Optional<Set<IpAddress>>> moving = () -> HeldVips.configuredVips()
                .map(vips -> Stream.concat(vips.stream(), sources.stream()).collect(Collectors.toSet()));
        return Finding.texts(new HostObstacles(desired).risks(moving));
    }

    /** Finds host settings that block traffic on the given interfaces. Does not resolve host names. */
    public static List<Finding> of(Desired desired, Set<String> attached) {
        HostObstacles check = new HostObstacles(desired);
        Set<Family> families = HostAddresses.read().remoteFamilies(check.targetsOfAll(HostObstacles::isRouted));
        List<Outage> forwardingOff = Forwarding.ofThisHost().outages(attached, families);
        return concat(Finding.of(Finding.Level.PROBLEM, forwardingOff), check.obstacles(attached::contains));
    }

    /** Lists the host settings that block a running node's traffic. Does not check IP forwarding. Never throws. */
    public static List<String> of(Snapshot snapshot) {
        return describe(() -> new HostObstacles(snapshot).obstacles(attached(snapshot)::contains));
    }

    /** Lists the host settings that block a newly started node's traffic, followed by any warnings. Never throws. */
    public static List<String> atStart(Snapshot snapshot) {
        return describe(() -> new HostObstacles(snapshot).obstaclesAndRisks(attached(snapshot)::contains));
    }

    public static List<String> describe(Supplier<List<Finding>> check) {
        try {
            return Finding.texts(check.get());
        } catch (RuntimeException failed) { // for example, too many open files, or an unreadable configuration
            return List.of("cannot check this host for settings that block traffic: " + failed.getMessage());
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
