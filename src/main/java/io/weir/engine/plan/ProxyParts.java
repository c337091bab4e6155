package io.weir.engine.plan;

import io.weir.engine.GroupStatus;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.facts.State;
import io.weir.engine.facts.Steering;
import io.weir.engine.image.Image.Match;
import io.weir.engine.image.Image.RouteKey;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Image.SniKey;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.engine.plan.ProxyPart.GroupPart;
import io.weir.engine.plan.ProxyPart.RoutePart;
import io.weir.model.Alignment;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.MappedList;
import io.weir.model.PortRange;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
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
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Computes the map entries of each proxy, and records which proxies, groups and routes were added or removed. For a
 * changed proxy, only the changed groups and routes are recomputed.
 */
final class ProxyParts {

    private static final GroupKind NO_TABLES = new GroupKind(Slice.EMPTY, Slice.EMPTY);

    private final State state;
    private final ObservedChanges changes;
    private final TargetNumbers targets;
    private final TableNumbers tables;
    private final boolean mayPostpone;
    final Changes added = new Changes(new ArrayList<>(), new ArrayList<>());
    final Changes removed = new Changes(new ArrayList<>(), new ArrayList<>());
    final List<GroupPart> removedGroups = new ArrayList<>();

    /**
     * For each listener port range, the indices of the targets that serve it. Covers only new and changed target
     * groups.
     */
    final Map<PortRange, Set<Integer>> claimed = new HashMap<>();

    /** See {@link ImagePlan#postponed}. */
    final Set<ProxyTarget> postponed = new HashSet<>();

    record Changes(List<ProxyPart> proxies, List<RoutePart<?>> routes) {

        /** Calls the visitor once for each reference to a target group. */
        void forEachGroupUse(Consumer<GroupKind> visitor) {
            proxies.forEach(part -> visitor.accept(part.kind()));
            routes.forEach(route -> route.keys().forEach(_ -> visitor.accept(route.kind())));
        }
    }

    ProxyParts(State state, ObservedChanges changes, TargetNumbers targets, TableNumbers tables, boolean mayPostpone) {
        this.state = state;
        this.changes = changes;
        this.targets = targets;
        this.tables = tables;
        this.mayPostpone = mayPostpone;
    }

    void remove(ProxyPart part) {
        removed.proxies().add(part);
        removedGroups.add(part.defaultGroup());
        part.allRoutes().forEach(this::remove);
    }

    private void remove(RoutePart<?> route) {
        removedGroups.add(route.group());
        removed.routes().add(route);
    }

    ProxyPart plan(Proxy proxy, int number, @Nullable ProxyPart before) {
        if (before != null && before.proxy().listen().equals(proxy.listen())) {
            removed.proxies().add(before);
            return new ProxyPlanner(proxy, number, before).part();
        }
        if (before != null) {
            remove(before);
        }
        return new ProxyPlanner(proxy, number, null).part();
    }

    private final class ProxyPlanner {
        private final Proxy proxy;
        private final int number;
        private final @Nullable ProxyPart before;
        private final List<ServiceKey> listeners;
        private final int portBits;
        private final WeightInputs inputs;

        private final boolean hasNewWeightInputs;
        /** A cache, because several routes may have the same targets. */
        private final Map<Group, GroupPlan> plans = new HashMap<>();

        /** A separate cache for groups with session persistence, because their Maglev tables are different. */
        private final Map<Group, GroupPlan> persistentPlans = new HashMap<>();

        private final Set<RouteKey> keys = new HashSet<>();

        ProxyPlanner(Proxy proxy, int number, @Nullable ProxyPart before) {
            this.proxy = proxy;
            this.number = number;
            this.before = before;
            this.inputs = WeightInputs.of(proxy, state.settings());
            this.hasNewWeightInputs =
                    before != null && !inputs.equals(WeightInputs.of(before.proxy(), state.settings()));
            this.listeners = ProxyNumbers.serviceKeys(proxy, state);
            this.portBits = PortBits.target(proxy.listen().protocols());
        }

        ProxyPart part() {
            GroupPart last = before == null ? null : before.defaultGroup();
            GroupPart defaultGroup = group(proxy.defaultGroup(), proxy.sessionPersistence(), true, last, () -> "");
            boolean hasHosts = before != null && hasSameRoutes(before)
                    ? before.hasHosts()
                    : proxy.sourceRoutes().stream().anyMatch(route -> route.source() instanceof Source.Host);
            List<RoutePart<RouteStatus>> routes = sourceRoutes(hasHosts);
            List<RoutePart<SniRouteStatus>> sniRoutes = routes(Proxy::sniRoutes, ProxyPart::sniRoutes, this::sniRoute);
            Map<Integer, Integer> limits = new HashMap<>();
            defaultGroup.addLimits(limits);
            routes.forEach(route -> route.group().addLimits(limits));
            sniRoutes.forEach(route -> route.group().addLimits(limits));
            // Reuse the old list if the routes are unchanged. That makes later equals() calls cheap.
            List<RouteStatus> routeStatus = before != null && before.routes() == routes
                    ? before.status().routes()
                    : MappedList.of(routes, RoutePart::status);
            // A proxy can have thousands of routes, so use a view instead of a copy.
            List<SniRouteStatus> sniStatus = MappedList.of(sniRoutes, RoutePart::status);
            ProxyStatus status = new ProxyStatus(proxy, number, defaultGroup.status(), routeStatus, sniStatus);
            ProxyPart part =
                    new ProxyPart(proxy, number, listeners, defaultGroup, routes, sniRoutes, hasHosts, limits, status);
            added.proxies().add(part);
            return part;
        }

        private boolean hasSameRoutes(ProxyPart other) {
            return other.proxy().sourceRoutes() == proxy.sourceRoutes();
        }

        /**
         * Computes the source routes. If none has changed, returns the old list instance, which is cheap to compare.
         */
        private List<RoutePart<RouteStatus>> sourceRoutes(boolean hasHosts) {
            boolean sameKeys = before != null
                    && !hasHosts
                    && !before.hasHosts()
                    && before.number() == number
                    && before.listeners().isEmpty() == listeners.isEmpty();
            boolean mayReuse = sameKeys && !hasNewWeightInputs;
            if (before != null && mayReuse && hasSameRoutes(before) && !changes.affectsSourceRoutes(proxy)) {
                return before.routes();
            }
            return routes(Proxy::sourceRoutes, ProxyPart::routes, (route, last) -> sourceRoute(route, last, sameKeys));
        }

        private <R, S> List<RoutePart<S>> routes(
                Function<Proxy, List<R>> configured,
                Function<ProxyPart, List<RoutePart<S>>> computed,
                BiFunction<R, @Nullable RoutePart<S>, RoutePart<S>> compute) {
            List<R> routes = configured.apply(proxy);
            List<RoutePart<S>> previous = before == null ? List.of() : computed.apply(before);
            int[] positions = Alignment.of(before == null ? List.of() : configured.apply(before.proxy()), routes);
            List<RoutePart<S>> parts = new ArrayList<>(positions.length);
            for (int i = 0; i < positions.length; i++) {
                RoutePart<S> last = positions[i] < 0 ? null : previous.get(positions[i]);
                RoutePart<S> part = compute.apply(routes.get(i), last);
                parts.add(part);
                if (part != last) {
                    Optional.ofNullable(last).ifPresent(removed.routes()::add);
                    added.routes().add(part);
                }
            }
            Alignment.missing(previous, positions).forEach(ProxyParts.this::remove);
            return List.copyOf(parts);
        }

        private RoutePart<SniRouteStatus> sniRoute(SniRoute route, @Nullable RoutePart<SniRouteStatus> last) {
            List<Match> matches = listeners.isEmpty() ? List.of() : List.of(new SniKey(number, route.hostname()));
            if (last != null && last.keys().equals(matches) && hasSameWeights(route.group())) {
                return last;
            }
            GroupPart old = last == null ? null : last.group();
            GroupPart group =
                    group(route.group(), route.sessionPersistence(), !matches.isEmpty(), old, route::hostname);
            return new RoutePart<>(group, matches, new SniRouteStatus(route, group.status()));
        }

        /** @param sameKeys whether the client prefixes are unchanged, so that the keys in {@code last} can be reused */
        private RoutePart<RouteStatus> sourceRoute(
                SourceRoute route, @Nullable RoutePart<RouteStatus> last, boolean sameKeys) {
            if (last != null && sameKeys && hasSameWeights(route.group())) {
                return last;
            }
            Source source = route.source();
            List<Cidr> prefixes = state.observed().prefixes(source);
            List<Match> matches = last != null && sameKeys ? last.keys() : keys(prefixes);
            GroupPart old = last == null ? null : last.group();
            GroupPart group = group(route.group(), route.sessionPersistence(), !matches.isEmpty(), old, source::text);
            return new RoutePart<>(group, matches, new RouteStatus(route, prefixes, group.status()));
        }

        private boolean hasSameWeights(Group group) {
            return !hasNewWeightInputs && !changes.affects(proxy.name(), group);
        }

        private List<Match> keys(List<Cidr> prefixes) {
            if (listeners.isEmpty()) {
                return List.of();
            }
            List<Match> matches = new ArrayList<>(prefixes.size());
            for (Cidr prefix : prefixes) {
                RouteKey key = new RouteKey(number, prefix);
                if (keys.add(key)) {
                    matches.add(key);
                }
            }
            return List.copyOf(matches);
        }

        /** @param route supplies the route name for error messages, or "" for the proxy's default group */
        private GroupPart group(
                Group group, boolean isPersistent, boolean isUsed, @Nullable GroupPart last, Supplier<String> route) {
            boolean persistent = inputs.isByClient(isPersistent);
            if (last != null) {
                boolean isSame = last.group() == group && last.persistent() == persistent && last.isUsed() == isUsed;
                if (isSame && hasSameWeights(group)) {
                    return last;
                }
            }
            Map<Group, GroupPlan> cache = persistent ? persistentPlans : plans;
            GroupPlan plan = cache.computeIfAbsent(group, _ -> GroupPlan.of(group, proxy, inputs, persistent, state));
            List<TargetStatus> status = List.of();
            try {
                status = claim(plan);
                GroupKind kind = isUsed ? new GroupKind(table(plan.v4()), table(plan.v6())) : NO_TABLES;
                Optional.ofNullable(last).ifPresent(removedGroups::add);
                return new GroupPart(group, persistent, isUsed, kind, status);
            } catch (RefusedException full) {
                boolean lacksOnlyTables = !status.isEmpty();
                if (mayPostpone
                        && lacksOnlyTables
                        && last != null
                        && last.isUsed()
                        && last.group().equals(group)) {
                    return postpone(last, new GroupPart(group, persistent, isUsed, NO_TABLES, status));
                }
                String context =
                        "proxy '" + proxy.name() + (route.get().isEmpty() ? "'" : "', route for " + route.get());
                throw RefusedException.noRoom(context + ": " + full.getMessage(), full.retryAfterMs());
            }
        }

        /** Keeps a group's old targets and tables, and releases the target indices of the version that did not fit. */
        private GroupPart postpone(GroupPart kept, GroupPart abandoned) {
            removedGroups.add(abandoned);
            Stream.concat(kept.status().stream(), abandoned.status().stream())
                    .flatMap(target -> target.endpoint().stream())
                    .forEach(endpoint -> postponed.add(new ProxyTarget(proxy.name(), endpoint)));
            return kept;
        }

        private Slice table(GroupPlan.TableSpec spec) {
            return tables.of(SteeredTables.apply(spec, state.steering().getOrDefault(proxy.name(), Steering.NONE)));
        }

        /** Assigns each target its map index, or 0 if it has no usable address. */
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
            return GroupStatus.withBackups(status, plan.backups());
        }
    }
}
