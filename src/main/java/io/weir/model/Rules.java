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

    private final Consumer<Contradiction> found;
    private final Map<String, Integer> names = new HashMap<>();
    private final Map<Listener, Integer> listeners = new HashMap<>();
    private final Map<Listener, DisjointPorts<Integer>> ranges = new HashMap<>();

    // These fields describe the proxy that is currently being checked.
    private int index;
    private boolean hasPorts;
    private boolean hasTunnel;
    private boolean crossesFamilies;

    private Rules(Consumer<Contradiction> found) {
        this.found = found;
    }

    /**
     * Validates the proxies, and reports each contradiction to {@code found}.
     *
     * @param before returns a proxy's last valid version, so that validation can skip the unchanged parts. Conflicts
     *     between proxies are still detected
     */
    public static void check(
            List<Proxy> proxies,
            Settings settings,
            Function<Proxy, Optional<Proxy>> before,
            Consumer<Contradiction> found) {
        Rules rules = new Rules(found);
        List<Optional<Proxy>> known = proxies.stream().map(before).toList();
        boolean listenAsBefore = true; // if no listener has changed, the conflict check can be skipped
        for (int i = 0; i < proxies.size() && listenAsBefore; i++) {
            Optional<Proxy> last = known.get(i);
            listenAsBefore = last.isPresent() && hasSameListeners(last.get(), proxies.get(i));
        }
        List<String> named = listenAsBefore
                ? List.of()
                : Stream.concat(Stream.of("*"), proxies.stream().flatMap(proxy -> proxy.listen().interfaces().stream()))
                        .distinct()
                        .toList();
        for (int i = 0; i < proxies.size(); i++) {
            Proxy proxy = proxies.get(i);
            rules.index = i;
            Integer first = rules.names.putIfAbsent(proxy.name(), i);
            if (first != null) {
                found.accept(new Contradiction.NameTaken(i, first, proxy.name()));
            }
            if (!listenAsBefore) {
                // A listener without :interfaces may use any interface, so look for conflicts on all interfaces.
                List<String> own = proxy.listen().interfaces();
                rules.listeners(proxy.listen(), proxy.withLoopback(own.isEmpty() ? named : own));
            }
            if (known.get(i).isEmpty() || known.get(i).get() != proxy) {
                rules.parts(proxy, known.get(i).filter(last -> hasSameClients(last, proxy)));
            }
        }
        BoundTargets.check(proxies, settings, found);
        checkHealthPorts(proxies, settings, found);
    }

    private static boolean hasSameListeners(Proxy one, Proxy other) {
        return one == other
                || (one.listen().equals(other.listen())
                        && one.option(ProxyOption.LOCAL_CLIENTS).equals(other.option(ProxyOption.LOCAL_CLIENTS)));
    }

    private static boolean hasSameClients(Proxy one, Proxy other) {
        return one.listen().addresses().equals(other.listen().addresses())
                && one.hasTunnel() == other.hasTunnel()
                && one.crossesFamilies() == other.crossesFamilies()
                && one.listen().hasPorts() == other.listen().hasPorts();
    }

    private void parts(Proxy proxy, Optional<Proxy> known) {
        hasPorts = proxy.listen().hasPorts();
        hasTunnel = proxy.hasTunnel();
        crossesFamilies = proxy.crossesFamilies();
        if (known.filter(last -> last.defaultGroup() == proxy.defaultGroup()).isEmpty()) {
            List<IpAddress> vips = proxy.listen().addresses();
            List<Family> clients =
                    vips.stream().map(IpAddress::family).distinct().toList();
            group(new GroupPlace.Default(), proxy.defaultGroup(), clients);
        }
        Optional<Family> vip = proxy.listen().family();
        sourceRoutes(proxy.sourceRoutes(), known.map(Proxy::sourceRoutes).orElse(List.of()), vip);
        sniRoutes(proxy.sniRoutes(), known.map(Proxy::sniRoutes).orElse(List.of()), vip);
    }

    /** Reports port conflicts between proxies. A single port may lie inside a port range, and takes precedence. */
    private void listeners(Listen listen, List<String> interfaces) {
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
                        found.accept(new Contradiction.ListenerTaken(index, first, listener));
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
        Listener place = new Listener(listener.place(), 1, listener.protocol());
        return ranges.computeIfAbsent(place, _ -> new DisjointPorts<>()).add(listener.ports(), index);
    }

    private void sourceRoutes(List<SourceRoute> routes, List<SourceRoute> lastValid, Optional<Family> vip) {
        int[] known = Alignment.of(lastValid, routes); // each route's old index, or -1 for a new route
        Set<Source> fresh = new HashSet<>();
        for (int i = 0; i < known.length; i++) {
            if (known[i] < 0) {
                fresh.add(routes.get(i).source());
            }
        }
        Map<Source, Integer> sources = new HashMap<>();
        for (int i = 0; i < routes.size() && !fresh.isEmpty(); i++) {
            SourceRoute route = routes.get(i);
            if (!fresh.contains(route.source())) {
                continue; // unchanged routes were already checked against each other
            }
            Optional<Family> clients = route.source() instanceof Source.Prefix(Cidr cidr)
                    ? Optional.of(cidr.address().family())
                    : vip;
            if (vip.isPresent() && !clients.equals(vip)) {
                found.accept(
                        new Contradiction.RouteUnreachable(index, i, route.source(), clients.orElseThrow(), vip.get()));
                continue;
            }
            Integer first = sources.putIfAbsent(route.source(), i);
            if (first != null) {
                found.accept(new Contradiction.SourceTaken(index, i, first, route.source()));
            }
            if (known[i] < 0) {
                List<Family> families = clients.map(List::of).orElse(List.of());
                group(new GroupPlace.OfSourceRoute(i), route.group(), families);
            }
        }
    }

    private void sniRoutes(List<SniRoute> routes, List<SniRoute> lastValid, Optional<Family> vip) {
        int[] known = Alignment.of(lastValid, routes); // each route's old index, or -1 for a new route
        List<Family> families = vip.map(List::of).orElse(List.of());
        Map<String, Integer> hostnames = new HashMap<>();
        for (int i = 0; i < routes.size(); i++) {
            SniRoute route = routes.get(i);
            Integer first = hostnames.putIfAbsent(route.hostname(), i);
            if (first != null) {
                found.accept(new Contradiction.SniNameTaken(index, i, first, route.hostname()));
            }
            if (known[i] < 0) {
                group(new GroupPlace.OfSniRoute(i), route.group(), families);
            }
        }
    }

    private void group(GroupPlace place, Group group, List<Family> clients) {
        if (group.targets().size() > 1 && hasDuplicates(group)) {
            found.accept(new Contradiction.TargetTwice(index, place));
        }
        if (!hasPorts) { // a target may omit its port only if the proxy listens on several ports
            for (Target target : group.targets()) {
                if (omitsPort(target)) {
                    found.accept(new NoPort(index, target.destination(), NoPort.Why.ONE_LISTENER_PORT));
                }
            }
        }
        for (Family family : clients) {
            if (!crossesFamilies && (!hasTunnel || clients.size() > 1) && !mayServe(group, family)) {
                found.accept(new Contradiction.FamilyUnserved(index, place, family));
            }
        }
    }

    /** Whether a target occurs twice. Comparing targets as text is slow, so only groups with host names do it. */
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
     * Returns the sum of the weights if it should be 100 but is not. The sum must be 100 in a group of 2 to {@link
     * Group#MAX_PERCENT_TARGETS} targets, because such a group's weights are percentages.
     */
    public static OptionalInt wrongSum(List<Integer> weights) {
        int sum = weights.stream().mapToInt(Integer::intValue).sum();
        boolean percent = weights.size() > 1 && weights.size() <= Group.MAX_PERCENT_TARGETS;
        return percent && sum != 100 ? OptionalInt.of(sum) : OptionalInt.empty();
    }

    /** Reports each health check that has no port to connect to: neither the check nor its target sets one. */
    private static void checkHealthPorts(List<Proxy> proxies, Settings settings, Consumer<Contradiction> found) {
        for (int i = 0; i < proxies.size(); i++) {
            int number = i;
            Proxy proxy = proxies.get(i);
            if (proxy.listen().hasPorts() && proxy.isChecked(settings)) {
                proxy.targets()
                        .filter(Rules::omitsPort)
                        .filter(target -> lacksPort(target.healthCheck().orElse(proxy.healthDefaults(settings))))
                        .forEach(target -> found.accept(new NoPort(number, target.destination(), NoPort.Why.CHECKED)));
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
