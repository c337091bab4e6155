package io.weir.model;

import io.weir.model.Contradiction.GroupPlace;
import io.weir.model.Contradiction.Listener;
import io.weir.model.Contradiction.Listener.Place;
import io.weir.model.Contradiction.NoPort;
import io.weir.model.IpAddress.Family;
import io.weir.model.SourceRoute.Source;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/** Checks that the parts of a configuration are consistent. It is used for files, the Java API and the admin API. */
public final class Rules {

    private final Consumer<Contradiction> report;
    private final Map<String, Integer> names = new HashMap<>();
    private final Map<Listener, Integer> listeners = new HashMap<>();
    private final Map<Listener, DisjointPorts<Integer>> ranges = new HashMap<>();

    // These fields describe the proxy that is currently being checked.
    private int index;
    private boolean hasPorts;
    private boolean hasTunnel;
    private boolean crossesFamilies;

    private Rules(Consumer<Contradiction> report) {
        this.report = report;
    }

    /**
     * Validates the proxies, and passes each error to {@code report}.
     *
     * @param before looks up a proxy's last valid version, so that unchanged parts can be skipped
     */
    public static void check(
            List<Proxy> proxies,
            Settings settings,
            Function<Proxy, Optional<Proxy>> before,
            Consumer<Contradiction> report) {
        Rules rules = new Rules(report);
        List<Optional<Proxy>> previous = proxies.stream().map(before).toList();
        boolean sameListeners = true; // if no listener has changed, the conflict check can be skipped
        for (int i = 0; i < proxies.size() && sameListeners; i++) {
            Optional<Proxy> old = previous.get(i);
            sameListeners = old.isPresent() && hasSameListeners(old.get(), proxies.get(i));
        }
        List<String> allNames = sameListeners
                ? List.of()
                : Stream.concat(Stream.of("*"), proxies.stream().flatMap(proxy -> proxy.listen().interfaces().stream()))
                        .distinct()
                        .toList();
        for (int i = 0; i < proxies.size(); i++) {
            Proxy proxy = proxies.get(i);
            rules.index = i;
            Integer first = rules.names.putIfAbsent(proxy.name(), i);
            if (first != null) {
                report.accept(new Contradiction.NameTaken(i, first, proxy.name()));
            }
            if (!sameListeners) {
                // A listener without :interfaces may use any interface, so look for conflicts on all interfaces.
                List<String> listed = proxy.listen().interfaces();
                rules.checkPorts(proxy.listen(), proxy.withLoopback(listed.isEmpty() ? allNames : listed));
            }
            if (previous.get(i).isEmpty() || previous.get(i).get() != proxy) {
                rules.checkProxy(proxy, previous.get(i).filter(old -> hasSameClients(old, proxy)));
            }
        }
        BoundTargets.check(proxies, settings, report);
        checkHealthPorts(proxies, settings, report);
    }

    private static boolean hasSameListeners(Proxy proxy, Proxy other) {
        return proxy == other
                || (proxy.listen().equals(other.listen())
                        && proxy.option(ProxyOption.LOCAL_CLIENTS).equals(other.option(ProxyOption.LOCAL_CLIENTS)));
    }

    private static boolean hasSameClients(Proxy proxy, Proxy other) {
        return proxy.listen().addresses().equals(other.listen().addresses())
                && proxy.hasTunnel() == other.hasTunnel()
                && proxy.crossesFamilies() == other.crossesFamilies()
                && proxy.listen().hasPorts() == other.listen().hasPorts();
    }

    private void checkProxy(Proxy proxy, Optional<Proxy> previous) {
        hasPorts = proxy.listen().hasPorts();
        hasTunnel = proxy.hasTunnel();
        crossesFamilies = proxy.crossesFamilies();
        if (previous.filter(old -> old.defaultGroup() == proxy.defaultGroup()).isEmpty()) {
            List<IpAddress> vips = proxy.listen().addresses();
            List<Family> clients =
                    vips.stream().map(IpAddress::family).distinct().toList();
            checkGroup(new GroupPlace.Default(), proxy.defaultGroup(), clients);
        }
        Optional<Family> vip = proxy.listen().family();
        checkSourceRoutes(
                proxy.sourceRoutes(), previous.map(Proxy::sourceRoutes).orElse(List.of()), vip);
        checkSniRoutes(proxy.sniRoutes(), previous.map(Proxy::sniRoutes).orElse(List.of()), vip);
    }

    /** Reports port conflicts between proxies. A single port may lie inside a port range, and takes precedence. */
    private void checkPorts(Listen listen, List<String> interfaces) {
        Set<Integer> reported = new HashSet<>();
        List<Place> places = listen.address().isPresent()
                ? listen.addresses().stream().<Place>map(Place.Vip::new).toList()
                : interfaces.stream().<Place>map(Place.Interface::new).toList();
        for (Place place : places) {
            for (Protocol protocol : new TreeSet<>(listen.protocols())) {
                for (PortRange ports : listen.ports()) {
                    Listener listener = new Listener(place, ports, protocol);
                    int first = register(listener).orElse(index);
                    if (first != index && reported.add(first)) {
                        report.accept(new Contradiction.ListenerTaken(index, first, listener));
                    }
                }
            }
        }
    }

    /** Registers a listener. If its ports are already taken, returns the index of the conflicting proxy. */
    private Optional<Integer> register(Listener listener) {
        if (listener.ports().isOnePort()) {
            return Optional.ofNullable(listeners.putIfAbsent(listener, index));
        }
        Listener key = new Listener(listener.place(), 1, listener.protocol());
        return ranges.computeIfAbsent(key, _ -> new DisjointPorts<>()).add(listener.ports(), index);
    }

    private void checkSourceRoutes(List<SourceRoute> routes, List<SourceRoute> lastValid, Optional<Family> vip) {
        int[] oldIndex = Alignment.of(lastValid, routes); // each route's old index, or -1 for a new route
        Set<Source> added = new HashSet<>();
        for (int i = 0; i < oldIndex.length; i++) {
            if (oldIndex[i] < 0) {
                added.add(routes.get(i).source());
            }
        }
        Map<Source, Integer> sources = new HashMap<>();
        for (int i = 0; i < routes.size() && !added.isEmpty(); i++) {
            SourceRoute route = routes.get(i);
            if (!added.contains(route.source())) {
                continue; // unchanged routes were already checked against each other
            }
            Optional<Family> clients = route.source() instanceof Source.Prefix(Cidr cidr)
                    ? Optional.of(cidr.address().family())
                    : vip;
            if (vip.isPresent() && !clients.equals(vip)) {
                report.accept(
                        new Contradiction.RouteUnreachable(index, i, route.source(), clients.orElseThrow(), vip.get()));
                continue;
            }
            Integer first = sources.putIfAbsent(route.source(), i);
            if (first != null) {
                report.accept(new Contradiction.SourceTaken(index, i, first, route.source()));
            }
            if (oldIndex[i] < 0) {
                List<Family> families = clients.map(List::of).orElse(List.of());
                checkGroup(new GroupPlace.OfSourceRoute(i), route.group(), families);
            }
        }
    }

    private void checkSniRoutes(List<SniRoute> routes, List<SniRoute> lastValid, Optional<Family> vip) {
        int[] oldIndex = Alignment.of(lastValid, routes); // each route's old index, or -1 for a new route
        List<Family> families = vip.map(List::of).orElse(List.of());
        Map<String, Integer> hostnames = new HashMap<>();
        for (int i = 0; i < routes.size(); i++) {
            SniRoute route = routes.get(i);
            Integer first = hostnames.putIfAbsent(route.hostname(), i);
            if (first != null) {
                report.accept(new Contradiction.SniNameTaken(index, i, first, route.hostname()));
            }
            if (oldIndex[i] < 0) {
                checkGroup(new GroupPlace.OfSniRoute(i), route.group(), families);
            }
        }
    }

    private void checkGroup(GroupPlace place, Group group, List<Family> clients) {
        if (group.targets().size() > 1 && hasDuplicates(group)) {
            report.accept(new Contradiction.TargetTwice(index, place));
        }
        if (!hasPorts) { // a target may omit its port only if the proxy listens on several ports
            for (Target target : group.targets()) {
                if (omitsPort(target)) {
                    report.accept(new NoPort(index, target.destination(), NoPort.Why.ONE_LISTENER_PORT));
                }
            }
        }
        for (Family family : clients) {
            if (!crossesFamilies && (!hasTunnel || clients.size() > 1) && !mayServe(group, family)) {
                report.accept(new Contradiction.FamilyUnserved(index, place, family));
            }
        }
    }

    /** Whether a target occurs twice in the group. */
    private static boolean hasDuplicates(Group group) {
        boolean hasNames = group.hasTarget(target -> target.destination() instanceof Destination.Named);
        Set<Object> seen = HashSet.newHashSet(group.targets().size());
        for (Target target : group.targets()) {
            seen.add(hasNames ? target.destination().text() : target.destination());
        }
        return seen.size() < group.targets().size();
    }

    /** Whether a group has a target of this address family. A host name can resolve to either family. */
    public static boolean mayServe(Group group, Family clients) {
        return group.hasTarget(target -> !(target.destination() instanceof Destination.Fixed(Endpoint endpoint))
                || endpoint.address().family() == clients);
    }

    /**
     * Checks that percentage weights add up to 100, and returns their actual sum if they do not. Weights are
     * percentages in groups of 2 to {@link Group#MAX_PERCENT_TARGETS} targets.
     */
    public static OptionalInt wrongSum(List<Integer> weights) {
        int sum = weights.stream().mapToInt(Integer::intValue).sum();
        boolean percent = weights.size() > 1 && weights.size() <= Group.MAX_PERCENT_TARGETS;
        return percent && sum != 100 ? OptionalInt.of(sum) : OptionalInt.empty();
    }

    /** Reports each health check that has no port to connect to: neither the check nor its target sets one. */
    private static void checkHealthPorts(List<Proxy> proxies, Settings settings, Consumer<Contradiction> report) {
        for (int i = 0; i < proxies.size(); i++) {
            int number = i;
            Proxy proxy = proxies.get(i);
            if (proxy.listen().hasPorts() && proxy.isChecked(settings)) {
                proxy.targets()
                        .filter(Rules::omitsPort)
                        .filter(target -> lacksPort(target.healthCheck().orElse(proxy.healthDefaults(settings))))
                        .forEach(target -> report.accept(new NoPort(number, target.destination(), NoPort.Why.CHECKED)));
            }
        }
    }

    /** Whether a target omits its port. False for SRV names and target files, which supply their own ports. */
    static boolean omitsPort(Target target) {
        return target.destination().port() == 0
                && TargetSource.of(target.destination()).isEmpty();
    }

    private static boolean lacksPort(HealthCheck check) {
        return check.needsPort() && check.port().isEmpty();
    }
}
