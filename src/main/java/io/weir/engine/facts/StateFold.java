package io.weir.engine.facts;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.model.ControlPlane;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Desired;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;

/** {@code state' = fold(state, event, now)}: applies an event, or refuses a command that contradicts the state. */
public final class StateFold {

    private StateFold() {}

    /** @throws RefusedException if a command cannot be carried out; the state is unchanged */
    public static State fold(State state, Event event, long now) {
        return switch (event) {
            case Event.Apply apply -> applied(state, apply.desired());
            case Event.Replace replace -> applied(state, withInterfaces(replace.desired(), state));
            case Event.AddProxy add -> changed(state, proxies -> add(proxies, ListFiles.resolved(add.proxy(), state)));
            case Event.RemoveProxy remove -> changed(state, proxies -> without(proxies, remove.name()));
            case Event.AddRoute add ->
                replaced(state, add.proxy(), proxy -> proxy.withSourceRoutes(plus(proxy, add.route())));
            case Event.RemoveRoute remove ->
                replaced(state, remove.proxy(), proxy -> proxy.withSourceRoutes(minus(proxy, remove.source())));
            case Event.ReplaceTargets replace ->
                replaced(state, replace.proxy(), proxy -> regrouped(proxy, replace.route(), replace.group()));
            case Event.SetWeight set -> replaced(state, set.proxy(), proxy -> reweighted(proxy, set));
            case Event.AddSniRoute add -> replaced(state, add.proxy(), proxy -> SniRouteFold.added(proxy, add));
            case Event.ReplaceSniRoute replace ->
                replaced(state, replace.proxy(), proxy -> SniRouteFold.replaced(proxy, replace));
            case Event.ReplaceSniTargets replace ->
                replaced(
                        state,
                        replace.proxy(),
                        proxy -> SniRouteFold.regrouped(proxy, replace.hostname(), _ -> replace.group()));
            case Event.RemoveSniRoute remove ->
                replaced(state, remove.proxy(), proxy -> SniRouteFold.removed(proxy, remove));
            case Event.AttachInterfaces attach -> attached(state, attach.names());
            case Event.DetachInterfaces detach -> detached(state, detach.names());
            case Event.EnableStatistics statistics -> {
                Desired desired = desired(state);
                yield state.with(
                        new Desired(desired.proxies(), desired.settings().withStatsEnabled(statistics.enabled())));
            }
            case Event.LimitRates limit -> limited(state, limits -> limits.with(limit.limits()));
            case Event.ClearRateLimits _ -> limited(state, limits -> RateLimits.NONE);

            case Event.Restored restored -> State.of(restored, state.observed());
            case Event.PeerNews news -> PeerFold.folded(state, news, now);
            case Event.ForceHealth force -> state.with(TargetFold.forced(state, force));
            case Event.StartDrain start -> TargetFold.drained(state, start, now);
            case Event.Undrain undrain -> state.with(TargetFold.undrained(state, undrain, now));
            case Event.ForceCircuit force -> state.with(TargetFold.circuit(state, force, now));
            case Event.HealthChanged changed -> HealthFold.checked(state, changed, now);
            case Event.ChecksFailed failed ->
                state.desired().isEmpty() ? state : state.with(TargetFold.failed(state, failed, now));
            case Event.Counted counted ->
                state.desired().isEmpty() ? state : state.with(TargetFold.counted(state, counted, now));
            case Event.LinksChanged changed -> state.with(state.observed().withLinks(changed.links()));
            case Event.PathsChanged changed -> state.with(state.observed().withPaths(changed.interfaces()));
            case Event.NetworkChanged _ -> state; // changes what the data path caches, not what it should hold
            case Event.NamesResolved resolved ->
                state.with(state.observed().withNames(resolved.addresses(), resolved.former()));
        };
    }

    private static State applied(State state, Desired desired) {
        List<Proxy> proxies = desired.proxies().stream()
                .map(proxy -> ListFiles.resolved(proxy, state))
                .toList();
        return state.with(ConfigValidation.checked(new Desired(proxies, desired.settings()), state));
    }

    /**
     * Refuses a new listener on a missing interface: its name is probably wrong. An interface that was there before may come
     * back.
     */
    private static Desired withInterfaces(Desired next, State state) {
        Set<String> known = new HashSet<>();
        state.desired()
                .ifPresent(before -> before.proxies()
                        .forEach(proxy -> known.addAll(proxy.listen().interfaces())));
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

    private static State changed(State state, UnaryOperator<List<Proxy>> change) {
        Desired desired = desired(state);
        Desired next = new Desired(change.apply(desired.proxies()), desired.settings());
        return state.with(ConfigValidation.checked(next, state));
    }

    private static State replaced(State state, String name, UnaryOperator<Proxy> change) {
        return changed(state, proxies -> {
            List<Proxy> result = new ArrayList<>(proxies);
            result.set(position(proxies, name), change.apply(proxies.get(position(proxies, name))));
            return result;
        });
    }

    private static State limited(State state, UnaryOperator<RateLimits> change) {
        Desired desired = desired(state);
        ControlPlane control = desired.settings().control();
        ControlPlane changed = control.withRateLimits(change.apply(control.rateLimits()));
        return state.with(new Desired(desired.proxies(), desired.settings().withControl(changed)));
    }

    private static Desired desired(State state) {
        return state.desired()
                .orElseThrow(
                        () -> new RefusedException(Reason.NOT_CONFIGURED, "no configuration has been applied yet"));
    }

    private static List<Proxy> add(List<Proxy> proxies, Proxy proxy) {
        List<Proxy> result = new ArrayList<>(proxies);
        result.add(proxy);
        return result;
    }

    private static List<Proxy> without(List<Proxy> proxies, String name) {
        List<Proxy> result = new ArrayList<>(proxies);
        result.remove(position(proxies, name));
        return result;
    }

    private static int position(List<Proxy> proxies, String name) {
        for (int i = 0; i < proxies.size(); i++) {
            if (proxies.get(i).name().equals(name)) {
                return i;
            }
        }
        throw RefusedException.unknownProxy(name);
    }

    private static List<SourceRoute> plus(Proxy proxy, SourceRoute route) {
        List<SourceRoute> routes = new ArrayList<>(proxy.sourceRoutes());
        routes.add(route);
        return routes;
    }

    private static List<SourceRoute> minus(Proxy proxy, Source source) {
        List<SourceRoute> routes = new ArrayList<>(proxy.sourceRoutes());
        routes.remove(position(proxy, source));
        return routes;
    }

    private static int position(Proxy proxy, Source source) {
        for (int i = 0; i < proxy.sourceRoutes().size(); i++) {
            if (proxy.sourceRoutes().get(i).source().equals(source)) {
                return i;
            }
        }
        throw new RefusedException(
                Reason.UNKNOWN_ROUTE, "proxy '" + proxy.name() + "' has no route for " + source.text());
    }

    private static Proxy regrouped(Proxy proxy, Optional<Source> route, Group group) {
        if (route.isEmpty()) {
            return proxy.withDefaultGroup(group);
        }
        int position = position(proxy, route.get());
        List<SourceRoute> routes = new ArrayList<>(proxy.sourceRoutes());
        SourceRoute before = routes.get(position);
        routes.set(position, new SourceRoute(before.source(), group, before.sessionPersistence()));
        return proxy.withSourceRoutes(routes);
    }

    private static Proxy reweighted(Proxy proxy, Event.SetWeight set) {
        if (set.hostname().isPresent()) {
            return SniRouteFold.regrouped(proxy, set.hostname().get(), group -> reweighted(group, set));
        }
        Group group = set.source()
                .map(source -> proxy.sourceRoutes().get(position(proxy, source)).group())
                .orElse(proxy.defaultGroup());
        return regrouped(proxy, set.source(), reweighted(group, set));
    }

    private static Group reweighted(Group group, Event.SetWeight set) {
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

    private static State attached(State state, List<String> names) {
        for (String name : names) {
            if (state.links().isPresent() && !state.links().get().containsKey(name)) {
                throw new RefusedException(Reason.UNKNOWN_INTERFACE, "there is no interface '" + name + "'");
            }
        }
        return state.withOverrides(names, true);
    }

    private static State detached(State state, List<String> names) {
        for (String name : names) {
            boolean listening = state.desired().stream()
                    .flatMap(desired -> desired.proxies().stream())
                    .anyMatch(proxy -> state.observed().interfaces(proxy).contains(name));
            boolean known = state.links().map(links -> links.containsKey(name)).orElse(true);
            if (!listening && !known && !state.overrides().containsKey(name)) {
                throw new RefusedException(Reason.UNKNOWN_INTERFACE, "there is no interface '" + name + "'");
            }
        }
        return state.withOverrides(names, false);
    }
}
