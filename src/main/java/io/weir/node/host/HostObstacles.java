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
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds host settings that block Weir's traffic, or that let clients bypass Weir and reach the targets directly. */
public final class HostObstacles {

    private final Obstacles host = Obstacles.ofThisHost();
    private final Settings settings;
    private final List<Served> proxies;
    /** The outgoing interfaces of the targets that {@link #findPaths} has looked up. */
    private final Map<Endpoint, String> paths = new HashMap<>();

    private record Served(Proxy proxy, Set<Endpoint> targets) {}

    private HostObstacles(Settings settings, List<Served> proxies) {
        this.settings = settings;
        this.proxies = proxies;
    }

    /** Looks up the routes to the targets of some proxies. Each target costs a request to the kernel. */
    private void findPaths(Predicate<Proxy> needed) {
        Set<Endpoint> missing = proxies.stream()
                .filter(served -> needed.test(served.proxy()))
                .flatMap(served -> served.targets().stream())
                .filter(target -> !paths.containsKey(target))
                .collect(Collectors.toSet());
        paths.putAll(HostView.ofKernel().paths(missing));
    }

    private List<Finding> ofFirewall(Predicate<String> handlesReplies) {
        if (host.mayDropReplies()) {
            findPaths(_ -> true);
        }
        return host.of(services(proxies.stream()), paths, handlesReplies);
    }

    /** Returns the proxies in NAT mode, for which this host must act as a router. */
    private List<Service> routed() {
        return services(proxies.stream().filter(served -> served.proxy().option(ProxyOption.MODE) == Mode.NAT));
    }

    private List<Finding> obstacles(Predicate<String> handlesReplies) {
        findPaths(Proxy::translatesSource);
        return concat(
                ofFirewall(handlesReplies),
                checkSources((sources, served) -> sources.of(served.proxy(), served.targets(), handlesReplies)));
    }

    /** Warns if clients can bypass Weir, if some clients cannot be served, or if a failover would break connections. */
    private List<Finding> risks(Supplier<Optional<Set<IpAddress>>> moving) {
        findPaths(_ -> true);
        List<Finding> exposed = settings.guards().protectTargets()
                ? List.of()
                : host.exposedTargets().of(routed(), paths).stream().toList();
        return concat(
                exposed, checkSources((sources, served) -> sources.risks(served.proxy(), served.targets(), moving)));
    }

    private List<Finding> checkSources(BiFunction<SourceObstacles, Served, Stream<Finding>> check) {
        try (RoutesToTargets routes = new RoutesToTargets()) {
            SourceObstacles sources = new SourceObstacles(settings, HostAddresses.read(), paths, routes::to);
            Map<String, Set<Endpoint>> targets = proxies.stream()
                    .collect(Collectors.toMap(served -> served.proxy().name(), Served::targets, (first, _) -> first));
            return HostListeners.rejoined(proxies.stream().map(Served::proxy))
                    .flatMap(proxy ->
                            check.apply(sources, new Served(proxy, targets.getOrDefault(proxy.name(), Set.of()))))
                    .distinct()
                    .limit(Obstacles.MAX_FINDINGS)
                    .toList();
        }
    }

    /** Finds host settings that would block or endanger this configuration's traffic. Does not resolve host names. */
    public static List<Finding> beforeStart(Desired desired) {
        HostObstacles check = fixed(desired);
        return concat(check.obstacles(handlesReplies(desired)), check.risks(HeldVips::moving));
    }

    /** Finds firewall and ARP settings that block traffic. Does not report addresses that are not assigned yet. */
    public static List<Finding> ofFirewall(Desired desired) {
        return fixed(desired).ofFirewall(handlesReplies(desired));
    }

    private static Predicate<String> handlesReplies(Desired desired) {
        Set<String> listening = HostListeners.interfaces(desired);
        return name -> listening.contains(name)
                || desired.settings()
                        .replyInterfaces()
                        .map(names -> names.contains(name))
                        .orElse(true);
    }

    /**
     * Returns only the warnings of {@link #beforeStart}. Used by {@code weir setup --from}.
     *
     * <p>This method assumes that keepalived moves Weir's NAT source addresses on a failover. The running keepalived
     * does not move them yet, but it will once it has loaded its new configuration.
     */
    public static List<String> exposures(Desired desired) {
        return Finding.texts(fixed(desired)
                .risks(() -> HeldVips.moving()
                        .map(old -> Stream.concat(old.stream(), desired.settings().sourceAddresses().stream())
                                .collect(Collectors.toSet()))));
    }

    /**
     * Finds host settings that block traffic. Does not resolve host names.
     *
     * @param attached the names of the interfaces to which the data path is attached
     */
    public static List<Finding> of(Desired desired, Set<String> attached) {
        HostObstacles check = fixed(desired);
        Set<Family> families = HostAddresses.read().remoteFamilies(targets(check.routed()));
        List<Outage> forwardingOff = Forwarding.ofThisHost().outages(attached, families);
        return concat(Finding.of(Finding.Level.PROBLEM, forwardingOff), check.obstacles(attached::contains));
    }

    /** Lists the host settings that block a running node's traffic, except disabled IP forwarding. Never throws. */
    public static List<String> of(Snapshot snapshot) {
        return describe(() -> running(snapshot).obstacles(attached(snapshot)::contains));
    }

    /** Lists the host settings that block a newly started node's traffic, followed by any warnings. Never throws. */
    public static List<String> atStart(Snapshot snapshot) {
        return describe(() -> {
            HostObstacles check = running(snapshot);
            return concat(check.obstacles(attached(snapshot)::contains), check.risks(HeldVips::moving));
        });
    }

    /** Runs a check, and returns the text of each finding. If the check fails, returns one line with the error. */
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

    private static HostObstacles running(Snapshot snapshot) {
        List<Served> proxies = snapshot.proxies().stream()
                .flatMap(status -> HostListeners.resolved(Stream.of(status.proxy()))
                        .map(proxy -> new Served(proxy, status.endpoints().collect(Collectors.toSet()))))
                .toList();
        return new HostObstacles(snapshot.settings().orElse(Settings.DEFAULT), proxies);
    }

    private static HostObstacles fixed(Desired desired) {
        return new HostObstacles(
                desired.settings(),
                HostListeners.resolved(desired.proxies().stream())
                        .map(proxy -> new Served(proxy, proxy.fixedEndpoints().collect(Collectors.toSet())))
                        .toList());
    }

    private static List<Service> services(Stream<Served> proxies) {
        return proxies.map(served -> new Service(served.proxy().listen(), served.targets()))
                .toList();
    }

    private static Set<Endpoint> targets(List<Service> services) {
        return services.stream().flatMap(service -> service.targets().stream()).collect(Collectors.toSet());
    }
}
