package io.weir.engine.plan;

import io.weir.engine.GroupName;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.facts.State;
import io.weir.engine.facts.Steering;
import io.weir.engine.image.Image.RouteKey;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Image.SniKey;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.model.Alignment;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.PortRange;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Computes the map entries of each proxy, and records which proxies, groups and routes were added or removed. For a
 * changed proxy, only the changed groups and routes are recomputed.
 */
final class ProxyParts {

    private static final GroupKind NO_TABLES = new GroupKind(Slice.EMPTY, Slice.EMPTY);

    private final State state;
    private final ObservedChanges difference;
    private final TargetNumbers targets;
    private final TableNumbers tables;
    private final Changes<ProxyPart> proxies = new Changes<>();
    private final Changes<GroupPart> groups = new Changes<>();
    private final Changes<RoutePart> routes = new Changes<>();
    private final Map<PortRange, Set<Integer>> claimed = new HashMap<>();

    record Changes<T>(List<T> added, List<T> removed) {
        Changes() {
            this(new ArrayList<>(), new ArrayList<>());
        }
    }

    ProxyParts(State state, ObservedChanges difference, TargetNumbers targets, TableNumbers tables) {
        this.state = state;
        this.difference = difference;
        this.targets = targets;
        this.tables = tables;
    }

    Changes<ProxyPart> proxies() {
        return proxies;
    }

    Changes<GroupPart> groups() {
        return groups;
    }

    Changes<RoutePart> routes() {
        return routes;
    }

    /**
     * Maps each port range of a listener to the indices of that listener's targets. The result covers only the target
     * groups that are new or changed, because the other groups are not recomputed.
     */
    Map<PortRange, Set<Integer>> claimed() {
        return claimed;
    }

    void removed(ProxyPart part) {
        proxies.removed().add(part);
        groups.removed().add(part.defaultGroup());
        part.allRoutes().forEach(this::removed);
    }

    private void removed(RoutePart route) {
        groups.removed().add(route.group());
        routes.removed().add(route);
    }

    ProxyPart added(Proxy proxy, int number) {
        return new ProxyPlanner(proxy, number, Optional.empty()).part();
    }

    /** Recomputes a proxy's map entries, after its configuration, interfaces, addresses or weights have changed. */
    ProxyPart changed(Proxy proxy, int number, ProxyPart before) {
        if (!before.proxy().listen().equals(proxy.listen())) {
            removed(before);
            return added(proxy, number);
        }
        proxies.removed().add(before);
        return new ProxyPlanner(proxy, number, Optional.of(before)).part();
    }

    private final class ProxyPlanner {
        private final Proxy proxy;
        private final int number;
        private final Optional<ProxyPart> before;
        private final List<ServiceKey> listeners;
        private final int portBits;
        private final WeightInputs weighing;

        /** Whether a setting that affects weights has changed, so that even unchanged groups must be recomputed. */
        private final boolean hasNewWeightInputs;
        /** Caches the computed weights of each target group, because several routes may have the same targets. */
        private final Map<Group, GroupPlan> plans = new HashMap<>();

        /** A separate cache for groups with session persistence, because their Maglev tables are different. */
        private final Map<Group, GroupPlan> persistentPlans = new HashMap<>();

        private final Set<RouteKey> keys = new HashSet<>();

        ProxyPlanner(Proxy proxy, int number, Optional<ProxyPart> before) {
            this.proxy = proxy;
            this.number = number;
            this.before = before;
            Settings settings = state.desired().orElseThrow().settings();
            this.weighing = WeightInputs.of(proxy, settings);
            this.hasNewWeightInputs = before.filter(
                            last -> !WeightInputs.of(last.proxy(), settings).equals(weighing))
                    .isPresent();
            this.listeners = ProxyNumbers.serviceKeys(proxy, state);
            this.portBits = PortBits.target(proxy.listen().protocols());
        }

        ProxyPart part() {
            GroupPart defaultGroup = group(
                    proxy.defaultGroup(),
                    new GroupName(proxy.name(), Optional.empty()),
                    proxy.sessionPersistence(),
                    before.map(ProxyPart::defaultGroup),
                    true,
                    true);
            boolean hasHosts = hasSameRoutes()
                    ? before.orElseThrow().hasHosts()
                    : proxy.sourceRoutes().stream().anyMatch(route -> route.source() instanceof Source.Host);
            List<RoutePart.OfSource> made = routes(hasHosts);
            List<RoutePart.OfName> named = sniRoutes();
            ProxyPart part = new ProxyPart(
                    proxy,
                    number,
                    listeners,
                    defaultGroup,
                    made,
                    named,
                    hasHosts,
                    limits(defaultGroup, made, named),
                    SnapshotBuilder.proxy(proxy, number, defaultGroup, made, named, before));
            proxies.added().add(part);
            return part;
        }

        private boolean hasSameRoutes() {
            return before.isPresent() && before.get().proxy().sourceRoutes() == proxy.sourceRoutes();
        }

        /** Returns the previous list itself if no route has changed, so that later comparisons can skip it. */
        private List<RoutePart.OfSource> routes(boolean hasHosts) {
            List<RoutePart.OfSource> all = before.map(ProxyPart::routes).orElse(List.of());
            boolean sameKeys = !hasHosts
                    && before.filter(last -> last.number() == number
                                    && last.listeners().isEmpty() == listeners.isEmpty()
                                    && !last.hasHosts())
                            .isPresent();
            boolean mayReuse = sameKeys && !hasNewWeightInputs;
            if (mayReuse && hasSameRoutes() && !difference.touches(proxy.name(), proxy.sourceRoutes())) {
                return all;
            }
            int[] positions = Alignment.of(
                    before.map(last -> last.proxy().sourceRoutes()).orElse(List.of()), proxy.sourceRoutes());
            List<RoutePart.OfSource> made = new ArrayList<>(positions.length);
            for (int i = 0; i < positions.length; i++) {
                if (positions[i] < 0) {
                    made.add(route(proxy.sourceRoutes().get(i), Optional.empty(), sameKeys));
                } else {
                    RoutePart.OfSource last = all.get(positions[i]);
                    Group group = last.route().group();
                    boolean isUnchanged = mayReuse && !difference.touches(proxy.name(), group);
                    made.add(isUnchanged ? last : route(last.route(), Optional.of(last), sameKeys));
                }
            }
            Alignment.missing(all, positions).forEach(ProxyParts.this::removed);
            return List.copyOf(made);
        }

        private List<RoutePart.OfName> sniRoutes() {
            List<RoutePart.OfName> all = before.map(ProxyPart::sniRoutes).orElse(List.of());
            int[] positions =
                    Alignment.of(before.map(last -> last.proxy().sniRoutes()).orElse(List.of()), proxy.sniRoutes());
            List<RoutePart.OfName> made = new ArrayList<>(positions.length);
            for (int i = 0; i < positions.length; i++) {
                made.add(sniRoute(
                        proxy.sniRoutes().get(i),
                        positions[i] < 0 ? Optional.empty() : Optional.of(all.get(positions[i]))));
            }
            Alignment.missing(all, positions).forEach(ProxyParts.this::removed);
            return List.copyOf(made);
        }

        private RoutePart.OfName sniRoute(SniRoute route, Optional<RoutePart.OfName> last) {
            boolean served = !listeners.isEmpty();
            List<SniKey> own = served ? List.of(new SniKey(number, route.hostname())) : List.of();
            boolean same = last.isPresent() && last.get().keys().equals(own);
            GroupName name = GroupName.of(proxy.name(), route);
            GroupPart group =
                    group(route.group(), name, route.sessionPersistence(), last.map(RoutePart::group), same, served);
            if (last.isPresent() && last.get().group() == group) {
                return last.get();
            }
            last.ifPresent(routes.removed()::add);
            RoutePart.OfName part = new RoutePart.OfName(group, own, new SniRouteStatus(route, group.status()));
            routes.added().add(part);
            return part;
        }

        /**
         * Computes the BPF map entries of a route that selects targets by client address.
         *
         * @param last the previous result for this route, if any
         * @param sameKeys whether the route's client prefixes are unchanged, so that the keys in {@code last} can be
         *     reused
         */
        private RoutePart.OfSource route(SourceRoute route, Optional<RoutePart.OfSource> last, boolean sameKeys) {
            List<Cidr> prefixes = state.observed().prefixes(route.source());
            List<RouteKey> own = sameKeys && last.isPresent() ? last.get().keys() : keys(prefixes);
            boolean served = !own.isEmpty();
            boolean same = last.isPresent() && last.get().keys().isEmpty() != served;
            Optional<GroupPart> before = last.map(RoutePart.OfSource::group);
            GroupName name = new GroupName(proxy.name(), Optional.of(route.source()));
            GroupPart group = group(route.group(), name, route.sessionPersistence(), before, same, served);
            if (sameKeys && last.isPresent() && last.get().group() == group) {
                return last.get();
            }
            last.ifPresent(routes.removed()::add);
            RoutePart.OfSource part =
                    new RoutePart.OfSource(route, group, own, new RouteStatus(route, prefixes, group.status()));
            routes.added().add(part);
            return part;
        }

        private List<RouteKey> keys(List<Cidr> prefixes) {
            if (listeners.isEmpty()) {
                return List.of();
            }
            List<RouteKey> own = new ArrayList<>(prefixes.size());
            for (Cidr prefix : prefixes) {
                RouteKey key = new RouteKey(number, prefix);
                if (keys.add(key)) {
                    own.add(key);
                }
            }
            return List.copyOf(own);
        }

        /**
         * Computes the target indices and Maglev tables of a target group. Returns {@code last} if nothing has changed.
         *
         * @param last the previous result for this group, if any
         * @param same whether {@code last} was computed with the same value of {@code served}
         * @param served whether a listener or route uses the group. An unused group gets no Maglev tables
         */
        private GroupPart group(
                Group group,
                GroupName name,
                boolean isPersistent,
                Optional<GroupPart> last,
                boolean same,
                boolean served) {
            boolean persistent = weighing.isByClient(isPersistent);
            if (same
                    && !hasNewWeightInputs
                    && last.isPresent()
                    && last.get().group() == group
                    && last.get().persistent() == persistent
                    && !difference.touches(proxy.name(), group)) {
                return last.get();
            }
            last.ifPresent(groups.removed()::add);
            Map<Group, GroupPlan> known = persistent ? persistentPlans : plans;
            GroupPlan plan = known.get(group);
            if (plan == null) {
                plan = GroupPlan.of(group, proxy, weighing, weighing.order(persistent), state);
                known.put(group, plan);
            }
            try {
                int[] indices = claim(plan);
                GroupKind kind = served ? new GroupKind(table(plan.v4()), table(plan.v6())) : NO_TABLES;
                GroupPart part = new GroupPart(
                        group, persistent, withoutZeros(indices), kind, SnapshotBuilder.targets(plan, indices));
                groups.added().add(part);
                return part;
            } catch (RefusedException noRoom) {
                throw new RefusedException(noRoom.reason(), place(name) + ": " + noRoom.getMessage());
            }
        }

        private Slice table(GroupPlan.TableDemand demand) {
            return tables.of(SteeredTables.applied(demand, state.steering().getOrDefault(proxy.name(), Steering.NONE)));
        }

        /**
         * Returns the index of each of a group's targets, and allocates the missing ones. An unresolved target gets 0,
         * and so does a new link-local target whose interface does not exist.
         */
        private int[] claim(GroupPlan plan) {
            int[] indices = new int[plan.targets().size()];
            for (int i = 0; i < indices.length; i++) {
                Endpoint endpoint = plan.targets().get(i).endpoint().orElse(null);
                if (endpoint != null && (GroupPlan.isReachable(endpoint, state) || targets.isKnown(endpoint))) {
                    indices[i] = targets.claim(endpoint, portBits);
                }
            }
            for (PortRange ports : proxy.listen().ports()) {
                Set<Integer> behind = claimed.computeIfAbsent(ports, absent -> new HashSet<>());
                for (int index : indices) {
                    if (index != 0) {
                        behind.add(index);
                    }
                }
            }
            return indices;
        }
    }

    private static int[] withoutZeros(int[] indices) {
        int[] kept = new int[indices.length];
        int count = 0;
        for (int index : indices) {
            if (index != 0) {
                kept[count++] = index;
            }
        }
        return Arrays.copyOf(kept, count);
    }

    /** Returns the {@code :max-connections} limit of each of a proxy's targets, by target index. */
    private static Map<Integer, Integer> limits(
            GroupPart defaultGroup, List<RoutePart.OfSource> routes, List<RoutePart.OfName> named) {
        Map<Integer, Integer> limits = new HashMap<>(defaultGroup.limits());
        for (List<? extends RoutePart> some : List.of(routes, named)) {
            for (RoutePart route : some) {
                Map<Integer, Integer> own = route.group().limits();
                if (!own.isEmpty()) {
                    own.forEach((index, limit) -> limits.merge(index, limit, Math::min));
                }
            }
        }
        return limits;
    }

    private static String place(GroupName name) {
        return "proxy '" + name.proxy() + "'"
                + name.serverName()
                        .or(() -> name.route().map(Source::text))
                        .map(route -> ", route for " + route)
                        .orElse("");
    }
}
