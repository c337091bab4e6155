package io.weir.engine;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.Target;
import io.weir.policy.Weights;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The state of the node at one moment. Immutable.
 *
 * @param generation a number that increases with each snapshot
 * @param synchronised whether the whole configuration is installed in the data path
 * @param settings the global settings; empty before the first configuration
 * @param proxies the proxies in configuration order
 * @param hooks the attachment status of each network interface, sorted by name
 * @param targets the endpoints by their index in the data path, including removed targets that still have connections
 * @param proxyNames the proxies' names by their number in the data path
 * @param lastError the latest unresolved error
 * @param errors the number of errors since the start
 * @param refusals the number of refused commands since the start
 */
public record Snapshot(
        long generation,
        boolean synchronised,
        Optional<Settings> settings,
        List<ProxyStatus> proxies,
        List<HookStatus> hooks,
        Map<Integer, Endpoint> targets,
        Map<Integer, String> proxyNames,
        Conditions conditions,
        Optional<String> lastError,
        long errors,
        long refusals) {

    public static final Snapshot NONE = new Snapshot(
            0,
            false,
            Optional.empty(),
            List.of(),
            List.of(),
            Map.of(),
            Map.of(),
            Conditions.NONE,
            Optional.empty(),
            0,
            0);

    /** Returns an error message if a listener uses an interface that the data path is not attached to. */
    public Optional<String> unattached() {
        return hooks.stream()
                .filter(hook -> hook.purposes().contains(Purpose.LISTEN)
                        && hook.attached().isEmpty())
                .map(hook -> "the data path is not attached to " + hook.interfaceName() + ": " + hook.why())
                .findFirst();
    }

    /** A proxy's status: its number in the data path, the targets of its default group, and its routes. */
    public record ProxyStatus(
            Proxy proxy,
            int number,
            List<TargetStatus> targets,
            List<RouteStatus> routes,
            List<SniRouteStatus> sniRoutes) {

        public ProxyStatus(Proxy proxy, int number, List<TargetStatus> targets, List<RouteStatus> routes) {
            this(proxy, number, targets, routes, List.of());
        }

        public boolean hasWeightsOf(ProxyStatus other) {
            if (this == other) {
                return true;
            }
            if (routes == other.routes && sniRoutes.isEmpty() && other.sniRoutes.isEmpty()) {
                return weights(0, 1).equals(other.weights(0, 1)); // only the default groups can differ
            }
            // Skip the common prefix and suffix of the two group lists, because usually only a few groups change.
            int start = 0;
            int end = groupCount();
            int otherEnd = other.groupCount();
            while (start < Math.min(end, otherEnd) && group(start) == other.group(start)) {
                start++;
            }
            while (start < Math.min(end, otherEnd) && group(end - 1) == other.group(otherEnd - 1)) {
                end--;
                otherEnd--;
            }
            return weights(start, end).equals(other.weights(start, otherEnd));
        }

        private int groupCount() {
            return 1 + routes.size() + sniRoutes.size();
        }

        private List<TargetStatus> group(int index) {
            if (index == 0) {
                return targets;
            }
            return index <= routes.size()
                    ? routes.get(index - 1).targets()
                    : sniRoutes.get(index - 1 - routes.size()).targets();
        }

        private List<Integer> weights(int startGroup, int endGroup) {
            List<Integer> weights = new ArrayList<>();
            for (int i = startGroup; i < endGroup; i++) {
                for (TargetStatus target : group(i)) {
                    weights.add(target.weight());
                }
            }
            return weights;
        }

        /** The targets of the default group, followed by the targets of all source routes and SNI routes. */
        public Stream<TargetStatus> allTargets() {
            return groups().mapMulti(List::forEach);
        }

        /** Returns one list of targets per group: first the default group, then source routes, then SNI routes. */
        public Stream<List<TargetStatus>> groups() {
            return groupCount() == 1
                    ? Stream.of(targets)
                    : IntStream.range(0, groupCount()).mapToObj(this::group);
        }

        public Stream<Endpoint> endpoints() {
            return allTargets()
                    .<Endpoint>mapMulti((target, sink) -> target.endpoint().ifPresent(sink))
                    .distinct();
        }

        public Stream<ProxyTarget> proxyTargets() {
            return endpoints().map(endpoint -> new ProxyTarget(proxy.name(), endpoint));
        }
    }

    /** A source route with its targets. A route for a host name has one prefix for each of the name's addresses. */
    public record RouteStatus(SourceRoute route, List<Cidr> prefixes, List<TargetStatus> targets) {}

    public record SniRouteStatus(SniRoute route, List<TargetStatus> targets) {}

    /**
     * @param endpoint the target's address and port; empty while its host name is unresolved
     * @param index the target's index in the data path, or 0 if it has none yet
     * @param weight the effective weight
     */
    public record TargetStatus(
            Target target, Optional<Endpoint> endpoint, int index, int weight, Weights.Reason reason) {}

    /**
     * @param purposes why the data path should be attached
     * @param index the interface index, or 0 while the interface does not exist
     * @param attached the attach mode; empty if the data path is not attached
     * @param why one sentence that explains the mode, or why the data path is not attached
     */
    public record HookStatus(
            String interfaceName, Set<Purpose> purposes, int index, Optional<Settings.XdpMode> attached, String why) {}

    /** Why the data path should be attached to an interface. */
    public enum Purpose {
        /** A listener uses the interface. */
        LISTEN,
        /** The interface receives replies from targets. */
        REPLY,
        /** The operator has explicitly attached the data path to the interface. */
        OPERATOR
    }

    /**
     * Whether the proxies are unchanged, apart from their counters. Comparing references is enough, because a new
     * snapshot reuses the ProxyStatus objects of unchanged proxies.
     */
    public boolean hasProxiesOf(List<ProxyStatus> others) {
        return proxies.size() == others.size()
                && IntStream.range(0, others.size()).allMatch(i -> proxies.get(i) == others.get(i));
    }

    /** Returns the targets that have the same index in both snapshots. */
    public Map<Integer, Endpoint> targetsStillIn(Snapshot later) {
        Map<Integer, Endpoint> kept = HashMap.newHashMap(targets.size());
        targets.forEach(kept::put);
        if (later.targets != targets) {
            // A removed target's index can be reused, so check that each index still has the same endpoint.
            kept.entrySet().removeIf(target -> !target.getValue().equals(later.targets.get(target.getKey())));
        }
        return kept;
    }

    /** The configuration including all runtime changes. Empty until a configuration has been applied. */
    public Optional<Desired> desired() {
        return settings.map(
                global -> new Desired(proxies.stream().map(ProxyStatus::proxy).toList(), global));
    }

    /** Finds targets by IP address, host name or configured name. An empty {@code proxy} searches all proxies. */
    public List<Endpoint> targetsCalled(String name, Optional<String> proxy) {
        Set<Endpoint> found = new TreeSet<>();
        for (ProxyStatus status : proxies) {
            if (proxy.isEmpty() || proxy.get().equals(status.proxy().name())) {
                GroupStatus.of(status)
                        .forEach(group -> group.targets().stream()
                                .filter(target -> hasName(name, group.group(), target))
                                .forEach(target -> target.endpoint().ifPresent(found::add)));
            }
        }
        return List.copyOf(found);
    }

    private static boolean hasName(String name, Group group, TargetStatus target) {
        return group.options(target.target()).name().filter(name::equals).isPresent()
                || target.target().destination() instanceof Destination.Named named
                        && (named.host().equals(name) || named.text().equals(name))
                || target.endpoint()
                        .filter(endpoint -> endpoint.address().toString().equals(name))
                        .isPresent();
    }

    public Optional<ProxyStatus> proxy(String name) {
        return proxies.stream()
                .filter(status -> status.proxy().name().equals(name))
                .findFirst();
    }
}
