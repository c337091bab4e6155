package io.weir.engine.facts;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.model.ControlPlane;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Desired;
import io.weir.model.Group;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/** Computes the engine's next state from its current state and an event. Refuses commands that are invalid. */
public final class StateFold {

    private StateFold() {}

    /** @throws RefusedException if a command cannot be carried out; the state is unchanged */
    public static State fold(State state, Event event, long now) {
        return fold(state, event, Map.of(), now);
    }

    /** Applies an event. {@code connections} is this node's connection count per target, needed to start a drain. */
    public static State fold(State state, Event event, Map<ProxyTarget, Long> connections, long now) {
        return switch (event) {
            case Event.Apply apply -> applyConfig(state, apply.desired());
            case Event.Replace replace -> applyConfig(state, checkInterfaces(replace.desired(), state));
            case Event.AddProxy add ->
                editProxies(state, proxies -> proxies.add(ConfigValidation.withListFiles(add.proxy(), state)));
            case Event.RemoveProxy remove ->
                editProxies(state, proxies -> proxies.remove(indexOf(proxies, remove.name())));
            case Event.AddRoute add ->
                editProxy(state, add.proxy(), proxy -> withRoutes(proxy, routes -> routes.add(add.route())));
            case Event.RemoveRoute(String name, Source source) ->
                editProxy(state, name, proxy -> withRoutes(proxy, routes -> routes.remove(indexOf(proxy, source))));
            case Event.ReplaceTargets(String name, Optional<Source> route, Group group) ->
                editProxy(state, name, proxy -> editGroup(proxy, route, _ -> group));
            case Event.SetWeight set -> editProxy(state, set.proxy(), proxy -> setWeight(proxy, set));
            case Event.AddSniRoute(String name, SniRoute route) ->
                editProxy(state, name, proxy -> withSniRoutes(proxy, routes -> routes.add(route)));
            case Event.ReplaceSniRoute(String name, SniRoute route) ->
                editProxy(state, name, proxy -> withSniRoute(proxy, route.hostname(), _ -> route));
            case Event.ReplaceSniTargets(String name, String hostname, Group group) ->
                editProxy(state, name, proxy -> withSniRoute(proxy, hostname, route -> route.withGroup(group)));
            case Event.RemoveSniRoute(String name, String host) ->
                editProxy(state, name, proxy -> withSniRoutes(proxy, routes -> routes.remove(indexOf(proxy, host))));
            case Event.SetAttached set -> setAttached(state, set.interfaces(), set.attached());
            case Event.EnableStatistics(boolean enabled) ->
                state.with(new Desired(state.proxies(), state.settings().withStatsEnabled(enabled)));
            case Event.SetRateLimits limit -> editLimits(state, limits -> limits.with(limit.limits()));
            case Event.ClearRateLimits _ -> editLimits(state, _ -> RateLimits.NONE);

            case Event.Restored restored -> State.of(restored, state.observed());
            case ClusterUpdate update -> PeerFold.apply(state, update, connections, now);
            case Event.ForceHealth force -> TargetFold.forceHealth(state, force);
            case Event.StartDrain start -> TargetFold.drain(state, start, connections, now);
            case Event.Undrain undrain -> TargetFold.undrain(state, undrain, now);
            case Event.Steer steer -> state.withSteering(steer.proxy(), steer.steering());
            case Event.ForceCircuit force -> TargetFold.forceCircuit(state, force, now);
            case Event.HealthChanged changed -> HealthFold.applyChecks(state, changed, now);
            case Event.ChecksFailed failed ->
                state.desired().isEmpty() ? state : TargetFold.addFailures(state, failed, now);
            case Event.CountersRead counts ->
                state.desired().isEmpty() ? state : TargetFold.addCounts(state, counts, now);
            case Event.LinksChanged changed -> state.with(state.observed().withLinks(changed.links()));
            case Event.PathsChanged changed -> state.with(state.observed().withPaths(changed.interfaces()));
            case Event.NetworkChanged _, Event.ReplicasStored _ -> state; // the class Reconciliation handles these
            case Event.NamesResolved resolved ->
                state.with(state.observed().withNames(resolved.addresses(), resolved.former()));
            case Event.Discovered discovered -> HealthFold.applyDiscovery(state, discovered.sources(), now);
        };
    }

    private static State applyConfig(State state, Desired desired) {
        List<Proxy> proxies = desired.proxies().stream()
                .map(proxy -> ConfigValidation.withListFiles(proxy, state))
                .toList();
        return state.with(ConfigValidation.validate(new Desired(proxies, desired.settings()), state));
    }

    /**
     * Rejects a new listener on an interface that does not exist, because the name is probably a typo. A missing
     * interface that the previous configuration already used is accepted, because it may come back.
     */
    private static Desired checkInterfaces(Desired next, State state) {
        Set<String> known = new HashSet<>();
        state.proxies().forEach(proxy -> known.addAll(proxy.listen().interfaces()));
        state.links().ifPresent(links -> known.addAll(links.keySet()));
        for (Proxy proxy : next.proxies()) {
            for (String name : proxy.listen().interfaces()) {
                if (state.isComplete() && !known.contains(name)) {
                    throw new RefusedException(
                            Reason.UNKNOWN_INTERFACE,
                            "proxy '" + proxy.name() + "' cannot listen on " + name
                                    + ": there is no interface of this name; create it, or correct the name");
                }
            }
        }
        return next;
    }

    private static State editProxies(State state, Consumer<List<Proxy>> edit) {
        Desired desired = state.requireDesired();
        Desired next = new Desired(edited(desired.proxies(), edit), desired.settings());
        return state.with(ConfigValidation.validate(next, state));
    }

    private static State editProxy(State state, String name, UnaryOperator<Proxy> change) {
        return editProxies(state, proxies -> replace(proxies, indexOf(proxies, name), change));
    }

    private static State editLimits(State state, UnaryOperator<RateLimits> change) {
        ControlPlane control = state.settings().control();
        ControlPlane changed = control.withRateLimits(change.apply(control.rateLimits()));
        return state.with(new Desired(state.proxies(), state.settings().withControl(changed)));
    }

    private static Proxy withRoutes(Proxy proxy, Consumer<List<SourceRoute>> edit) {
        return proxy.withSourceRoutes(edited(proxy.sourceRoutes(), edit));
    }

    private static Proxy withSniRoutes(Proxy proxy, Consumer<List<SniRoute>> edit) {
        return proxy.withSniRoutes(edited(proxy.sniRoutes(), edit));
    }

    private static Proxy withSniRoute(Proxy proxy, String hostname, UnaryOperator<SniRoute> change) {
        return withSniRoutes(proxy, routes -> replace(routes, indexOf(proxy, hostname), change));
    }

    private static <T> List<T> edited(List<T> list, Consumer<List<T>> edit) {
        List<T> copy = new ArrayList<>(list);
        edit.accept(copy);
        return copy;
    }

    private static <T> void replace(List<T> list, int position, UnaryOperator<T> change) {
        list.set(position, change.apply(list.get(position)));
    }

    private static int indexOf(List<Proxy> proxies, String name) {
        return indexOf(proxies, Proxy::name, name).orElseThrow(() -> RefusedException.unknownProxy(name));
    }

    private static int indexOf(Proxy proxy, Source source) {
        return indexOf(proxy.sourceRoutes(), SourceRoute::source, source)
                .orElseThrow(() -> unknownRoute(proxy, "route for " + source.text()));
    }

    private static int indexOf(Proxy proxy, String hostname) {
        return indexOf(proxy.sniRoutes(), SniRoute::hostname, hostname)
                .orElseThrow(() -> unknownRoute(proxy, "SNI route for " + hostname));
    }

    private static <T, K> Optional<Integer> indexOf(List<T> list, Function<T, K> key, K wanted) {
        return Optional.of(MappedList.of(list, key).indexOf(wanted)).filter(index -> index >= 0);
    }

    private static RefusedException unknownRoute(Proxy proxy, String route) {
        return new RefusedException(Reason.UNKNOWN_ROUTE, "proxy '" + proxy.name() + "' has no " + route);
    }

    private static Proxy editGroup(Proxy proxy, Optional<Source> source, UnaryOperator<Group> change) {
        if (source.isEmpty()) {
            return proxy.withDefaultGroup(change.apply(proxy.defaultGroup()));
        }
        UnaryOperator<SourceRoute> regroup =
                route -> new SourceRoute(route.source(), change.apply(route.group()), route.sessionPersistence());
        return withRoutes(proxy, routes -> replace(routes, indexOf(proxy, source.get()), regroup));
    }

    private static Proxy setWeight(Proxy proxy, Event.SetWeight set) {
        return set.hostname().isPresent()
                ? withSniRoute(proxy, set.hostname().get(), route -> route.withGroup(setWeight(route.group(), set)))
                : editGroup(proxy, set.source(), group -> setWeight(group, set));
    }

    private static Group setWeight(Group group, Event.SetWeight set) {
        List<Target> targets = new ArrayList<>(group.targets());
        for (int i = 0; i < targets.size(); i++) {
            Target target = targets.get(i);
            if (target.destination().text().equalsIgnoreCase(set.target())
                    || group.options(target).name().equals(Optional.of(set.target()))) {
                targets.set(i, new Target(target.destination(), set.weight(), target.healthCheck()));
                return group.withTargets(targets);
            }
        }
        throw new RefusedException(
                Reason.UNKNOWN_TARGET,
                "the selected group of proxy '" + set.proxy() + "' has no target " + set.target());
    }

    private static State setAttached(State state, List<String> names, boolean attached) {
        for (String name : names) {
            boolean isMissing = state.links().isPresent() && !state.hasLink(name);
            if (isMissing && (attached || !isInUse(state, name))) {
                throw new RefusedException(Reason.UNKNOWN_INTERFACE, "there is no interface '" + name + "'");
            }
        }
        return state.withOverrides(names, attached);
    }

    private static boolean isInUse(State state, String interfaceName) {
        return state.overrides().containsKey(interfaceName)
                || state.proxies().stream()
                        .map(state.observed()::interfaces)
                        .anyMatch(names -> names.contains(interfaceName));
    }
}
