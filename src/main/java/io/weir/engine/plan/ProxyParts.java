package io.weir.engine.plan;

import io.weir.engine.BackupMarks;
import io.weir.engine.GroupName;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.Snapshot.TargetStatus;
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
import io.weir.model.MappedList;
import io.weir.model.PortRange;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.policy.Weights;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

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
    private final Changes added = new Changes(new ArrayList<>(), new ArrayList<>());
    private final Changes removed = new Changes(new ArrayList<>(), new ArrayList<>());
    private final List<GroupPart> removedGroups = new ArrayList<>();
    private final Map<PortRange, Set<Integer>> claimed = new HashMap<>();

    record Changes(List<ProxyPart> proxies, List<RoutePart> routes) {

        /** Visits each proxy's default group once, and each route's group once for each of the route's map keys. */
        void forEachGroupUse(Consumer<GroupKind> visitor) {
            proxies.forEach(part -> visitor.accept(part.defaultGroup().kind()));
            routes.forEach(route ->
                    route.keys().forEach(_ -> visitor.accept(route.group().kind())));
        }
    }

    ProxyParts(State state, ObservedChanges difference, TargetNumbers targets, TableNumbers tables) {
        this.state = state;
        this.difference = difference;
        this.targets = targets;
        this.tables = tables;
    }

    Changes added() {
        return added;
    }

    Changes removed() {
        return removed;
    }

    List<GroupPart> removedGroups() {
        return removedGroups;
    }

    /** Maps each port range of a listener to the indices of the targets in its new or changed groups. */
    Map<PortRange, Set<Integer>> claimed() {
        return claimed;
    }

    void remove(ProxyPart part) {
        removed.proxies().add(part);
        removedGroups.add(part.defaultGroup());
        part.allRoutes().forEach(this::remove);
    }

    private void remove(RoutePart route) {
        removedGroups.add(route.group());
        removed.routes().add(route);
    }

    /** Computes the map entries of a proxy that is new, or whose configuration, addresses or weights have changed. */
    ProxyPart plan(Proxy proxy, int number, Optional<ProxyPart> before) {
        if (before.isPresent() && !before.get().proxy().listen().equals(proxy.listen())) {
            remove(before.get());
            return new ProxyPlanner(proxy, number, Optional.empty()).part();
        }
        before.ifPresent(removed.proxies()::add);
        return new ProxyPlanner(proxy, number, before).part();
    }

    private final class ProxyPlanner {
        private final Proxy proxy;
        private final int number;
        private final Optional<ProxyPart> before;
        private final List<ServiceKey> listeners;
        private final int portBits;
        private final WeightInputs inputs;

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
            this.inputs = WeightInputs.of(proxy, state.settings());
            this.hasNewWeightInputs = before.isPresent()
                    && !inputs.equals(WeightInputs.of(before.get().proxy(), state.settings()));
            this.listeners = ProxyNumbers.serviceKeys(proxy, state);
            this.portBits = PortBits.target(proxy.listen().protocols());
        }

        ProxyPart part() {
            GroupName name = new GroupName(proxy.name(), Optional.empty());
            Optional<GroupPart> last = before.map(ProxyPart::defaultGroup);
            GroupPart defaultGroup = group(proxy.defaultGroup(), name, proxy.sessionPersistence(), last, true, true);
            boolean hasHosts = hasSameRoutes()
                    ? before.orElseThrow().hasHosts()
                    : proxy.sourceRoutes().stream().anyMatch(route -> route.source() instanceof Source.Host);
            List<RoutePart.OfSource> routes = routes(hasHosts);
            List<RoutePart.OfName> sniRoutes = sniRoutes();
            Map<Integer, Integer> limits = new HashMap<>();
            defaultGroup.addLimits(limits);
            routes.forEach(route -> route.group().addLimits(limits));
            sniRoutes.forEach(route -> route.group().addLimits(limits));
            // Use views, as there can be thousands of routes. Reusing an unchanged list speeds up snapshot comparisons.
            List<RouteStatus> routeStatus = before.isPresent() && before.get().routes() == routes
                    ? before.get().status().routes()
                    : MappedList.of(routes, RoutePart.OfSource::status);
            List<SniRouteStatus> sniStatus = MappedList.of(sniRoutes, RoutePart.OfName::status);
            ProxyStatus status = new ProxyStatus(proxy, number, defaultGroup.status(), routeStatus, sniStatus);
            ProxyPart part =
                    new ProxyPart(proxy, number, listeners, defaultGroup, routes, sniRoutes, hasHosts, limits, status);
            added.proxies().add(part);
            return part;
        }

        private boolean hasSameRoutes() {
            return before.isPresent() && before.get().proxy().sourceRoutes() == proxy.sourceRoutes();
        }

        /** Returns the previous list itself if no route has changed, so that later comparisons can skip it. */
        private List<RoutePart.OfSource> routes(boolean hasHosts) {
            List<RoutePart.OfSource> previous = before.map(ProxyPart::routes).orElse(List.of());
            boolean sameKeys = !hasHosts
                    && before.filter(last -> last.number() == number
                                    && last.listeners().isEmpty() == listeners.isEmpty()
                                    && !last.hasHosts())
                            .isPresent();
            boolean mayReuse = sameKeys && !hasNewWeightInputs;
            if (mayReuse && hasSameRoutes() && !difference.touches(proxy.name(), proxy.sourceRoutes())) {
                return previous;
            }
            int[] positions = Alignment.of(
                    before.map(last -> last.proxy().sourceRoutes()).orElse(List.of()), proxy.sourceRoutes());
            List<RoutePart.OfSource> parts = new ArrayList<>(positions.length);
            for (int i = 0; i < positions.length; i++) {
                if (positions[i] < 0) {
                    parts.add(route(proxy.sourceRoutes().get(i), Optional.empty(), sameKeys));
                } else {
                    RoutePart.OfSource last = previous.get(positions[i]);
                    Group group = last.route().group();
                    boolean isUnchanged = mayReuse && !difference.touches(proxy.name(), group);
                    parts.add(isUnchanged ? last : route(last.route(), Optional.of(last), sameKeys));
                }
            }
            Alignment.missing(previous, positions).forEach(ProxyParts.this::remove);
            return List.copyOf(parts);
        }

        private List<RoutePart.OfName> sniRoutes() {
            List<RoutePart.OfName> previous = before.map(ProxyPart::sniRoutes).orElse(List.of());
            int[] positions =
                    Alignment.of(before.map(last -> last.proxy().sniRoutes()).orElse(List.of()), proxy.sniRoutes());
            List<RoutePart.OfName> parts = new ArrayList<>(positions.length);
            for (int i = 0; i < positions.length; i++) {
                RoutePart.OfName last = positions[i] < 0 ? null : previous.get(positions[i]);
                parts.add(sniRoute(proxy.sniRoutes().get(i), Optional.ofNullable(last)));
            }
            Alignment.missing(previous, positions).forEach(ProxyParts.this::remove);
            return List.copyOf(parts);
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
            last.ifPresent(removed.routes()::add);
            RoutePart.OfName part = new RoutePart.OfName(group, own, new SniRouteStatus(route, group.status()));
            added.routes().add(part);
            return part;
        }

        /** @param sameKeys whether the client prefixes are unchanged, so that the keys in {@code last} can be reused */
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
            last.ifPresent(removed.routes()::add);
            RoutePart.OfSource part =
                    new RoutePart.OfSource(route, group, own, new RouteStatus(route, prefixes, group.status()));
            added.routes().add(part);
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
            boolean persistent = inputs.isByClient(isPersistent);
            if (same
                    && !hasNewWeightInputs
                    && last.isPresent()
                    && last.get().group() == group
                    && last.get().persistent() == persistent
                    && !difference.touches(proxy.name(), group)) {
                return last.get();
            }
            last.ifPresent(removedGroups::add);
            Map<Group, GroupPlan> cache = persistent ? persistentPlans : plans;
            GroupPlan plan = cache.computeIfAbsent(
                    group, _ -> GroupPlan.of(group, proxy, inputs, inputs.order(persistent), state));
            try {
                List<TargetStatus> status = claim(plan);
                GroupKind kind = served ? new GroupKind(table(plan.v4()), table(plan.v6())) : NO_TABLES;
                return new GroupPart(group, persistent, kind, status);
            } catch (RefusedException noRoom) {
                throw new RefusedException(noRoom.reason(), describe(name) + ": " + noRoom.getMessage());
            }
        }

        private Slice table(GroupPlan.TableDemand demand) {
            return tables.of(SteeredTables.applied(demand, state.steering().getOrDefault(proxy.name(), Steering.NONE)));
        }

        /**
         * Gives each of a group's targets an index, and returns their status. An unresolved target gets index 0, and so
         * does a new link-local target whose interface does not exist.
         */
        private List<TargetStatus> claim(GroupPlan plan) {
            List<TargetStatus> status = new ArrayList<>(plan.targets().size());
            List<Integer> indices = new ArrayList<>(plan.targets().size());
            for (GroupPlan.PlannedTarget target : plan.targets()) {
                Endpoint endpoint = target.endpoint().orElse(null);
                int index = 0;
                if (endpoint != null && (GroupPlan.isReachable(endpoint, state) || targets.isKnown(endpoint))) {
                    index = targets.claim(endpoint, portBits);
                    indices.add(index);
                }
                Weights.Effective share = target.effective();
                status.add(new TargetStatus(target.target(), target.endpoint(), index, share.weight(), share.reason()));
            }
            for (PortRange ports : proxy.listen().ports()) {
                claimed.computeIfAbsent(ports, _ -> new HashSet<>()).addAll(indices);
            }
            return plan.backups().isEmpty()
                    ? List.copyOf(status)
                    : BackupMarks.attach(List.copyOf(status), plan.backups());
        }
    }

    private static String describe(GroupName name) {
        return "proxy '" + name.proxy() + "'"
                + name.serverName()
                        .or(() -> name.route().map(Source::text))
                        .map(route -> ", route for " + route)
                        .orElse("");
    }
}
