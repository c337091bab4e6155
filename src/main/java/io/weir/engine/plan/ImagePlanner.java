package io.weir.engine.plan;

import io.weir.engine.RefusedException;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Match;
import io.weir.engine.image.Image.Parameters;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.engine.plan.ProxyPart.RoutePart;
import io.weir.model.Endpoint;
import io.weir.model.HashSeed;
import io.weir.model.HashSeed.HashKey;
import io.weir.model.Mode;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** Computes the desired contents of the BPF maps from the engine's state. Has no side effects. */
public final class ImagePlanner {

    /** The seed of the hash that chooses a target. It is fixed, so that all nodes choose the same target. */
    private static final int SEED = 0;

    private final State state;
    private final ImagePlan previous;
    private final Installed installed;
    private final long now;
    private final ObservedChanges changes;
    private final boolean isPreviousInstalled;
    private final TargetNumbers targets;
    private final TableNumbers tables;
    private final GroupNumbers groups;
    private final ProxyParts proxyParts;
    private final List<ProxyPart> parts = new ArrayList<>();

    private ImagePlanner(State state, ImagePlan previous, Installed installed, long now, boolean mayPostpone) {
        this.state = state;
        this.previous = previous;
        this.installed = installed;
        this.now = now;
        this.changes = ObservedChanges.between(previous.basis(), state).withTargets(previous.postponed());
        this.isPreviousInstalled = previous.isInstalled(installed.image());
        Image inMaps = isPreviousInstalled ? Image.empty(installed.image().parameters()) : installed.image();
        Ids ids = previous.ids();
        this.targets = new TargetNumbers(ids.targets(), inMaps.targets().keySet());
        this.tables = new TableNumbers(ids.tables(), inMaps.groups().values(), previous.isRecovered(), targets, now);
        this.groups = new GroupNumbers(ids.groups(), inMaps.groupIds(), previous.isRecovered(), tables, now);
        this.proxyParts = new ProxyParts(state, changes, targets, tables, mayPostpone);
    }

    /**
     * @param state a state in which the configuration and the interfaces are known
     * @param now the time in milliseconds
     * @throws RefusedException with {@code NO_ROOM} if the configuration does not fit into the maps
     */
    public static ImagePlan derive(State state, ImagePlan previous, Installed installed, long now) {
        return derive(state, previous, installed, now, false);
    }

    /**
     * @param mayPostpone whether a group may keep its old Maglev table if there is no room for the new one. A table is
     *     freed only after it has been replaced, so a change of thousands of groups may fit only in several steps
     */
    public static ImagePlan derive(
            State state, ImagePlan previous, Installed installed, long now, boolean mayPostpone) {
        return new ImagePlanner(state, previous, installed, now, mayPostpone).plan();
    }

    private ImagePlan plan() {
        Map<Proxy, ProxyPart> unaffected = previous.unaffectedParts(changes);
        Map<String, Integer> proxies = ProxyNumbers.assign(state, unaffected, previous, installed);
        claim(unaffected, proxies);
        proxyParts.removedGroups.forEach(
                group -> group.status().forEach(target -> targets.release(target.index(), now)));
        proxyParts.removed.forEachGroupUse(groups::release);
        installed.replicaTargets().forEach(target -> targets.retain(target, now));
        findSuccessors();
        Set<GroupKey> freedKeys = groups.assignIds();
        Set<Integer> freedTargets =
                targets.freeIdle(installed.idleTargets(), ReuseDelay.targetMs(state.settings()), now);
        ListenerPorts listenerPorts = new ListenerPorts(previous.ids());
        listenerPorts.mark(proxyParts.added.proxies(), proxyParts.claimed);
        listenerPorts.expire(state, installed.idleTargets(), now);
        listenerPorts.removeTargets(freedTargets);
        int nextProxy = proxies.values().stream().reduce(previous.ids().nextProxy() - 1, Math::max) + 1;
        Map<String, Integer> proxyIds = Collections.unmodifiableMap(proxies);
        Ids ids = new Ids(targets.build(), tables.build(), groups.build(), proxyIds, nextProxy, listenerPorts.build());
        return plan(ids, freedKeys, listenerPorts.changed);
    }

    /**
     * Allocates ids and Maglev tables for new and changed proxies. Call this before releasing the old proxies, so that
     * shared ids and tables are not freed.
     */
    private void claim(Map<Proxy, ProxyPart> unaffected, Map<String, Integer> proxies) {
        Map<String, ProxyPart> unmatched = new LinkedHashMap<>();
        previous.parts().forEach(part -> unmatched.put(part.proxy().name(), part));
        for (Proxy proxy : state.proxies()) {
            ProxyPart before = unmatched.remove(proxy.name());
            ProxyPart part = unaffected.get(proxy);
            if (part == null) {
                part = proxyParts.plan(proxy, proxies.getOrDefault(proxy.name(), 0), before);
            }
            parts.add(part);
        }
        unmatched.values().forEach(proxyParts::remove);
        proxyParts.added.forEachGroupUse(groups::claim);
    }

    /** Finds out which new target group replaces each old group, so that the new group can reuse the old id. */
    private void findSuccessors() {
        Map<ServiceKey, GroupKind> listeners = new HashMap<>();
        Map<Match, GroupKind> routes = new HashMap<>();
        for (ProxyPart part : isPreviousInstalled ? proxyParts.added.proxies() : parts) {
            part.listeners().forEach(key -> listeners.put(key, part.kind()));
        }
        Stream<RoutePart<?>> candidates = isPreviousInstalled
                ? proxyParts.added.routes().stream()
                : parts.stream().flatMap(ProxyPart::allRoutes);
        candidates.forEach(route -> route.keys().forEach(key -> routes.put(key, route.kind())));
        for (ProxyPart part : proxyParts.removed.proxies()) {
            int number = groups.of(part.kind());
            part.listeners().forEach(key -> groups.recordMove(number, listeners.get(key)));
        }
        for (RoutePart<?> route : proxyParts.removed.routes()) {
            route.keys().forEach(key -> groups.recordMove(groups.of(route.kind()), routes.get(key)));
        }
        if (!isPreviousInstalled) { // the last update was not applied, so compare all listeners and routes
            for (Image image : List.of(previous.image(), installed.image())) {
                image.services().forEach((key, service) -> groups.recordMove(service.group(), listeners.get(key)));
                image.routes().forEach((key, route) -> groups.recordMove(route.group(), routes.get(key)));
            }
        }
    }

    private ImagePlan plan(Ids ids, Set<GroupKey> freedKeys, BitSet changedPorts) {
        Hooks interfaces =
                state.observed().paths().map(paths -> hooks(paths, ids)).orElse(Hooks.NONE);
        Map<String, Image.Hook> hooks = interfaces.desired(state, installed.image());
        Retirements retirements = previous.retirements().next(state, ids.proxies(), hooks, installed, now);
        hooks.putAll(retirements.hooks(state, installed.image()));
        Parameters parameters = parameters(ListenerPorts.ranges(ids.listenerPorts()), retirements);
        Image base = previous.isRecovered() ? Image.empty(parameters) : previous.image();
        Set<Integer> changedTargets = new LinkedHashSet<>(targets.changed);
        if (previous.isRecovered() || !changes.links().isEmpty()) {
            ids.targets().endpoints().forEach((index, endpoint) -> {
                if (previous.isRecovered() || changes.isOnChangedLink(endpoint)) {
                    changedTargets.add(index);
                }
            });
        }
        changedPorts.or(targets.changedPorts);
        if (previous.isRecovered()) {
            ids.targets().ports().keySet().forEach(changedPorts::set);
            ids.listenerPorts().keySet().forEach(range -> changedPorts.set(range.first(), range.last() + 1));
        }
        ImageEdit edit = new ImageEdit(base, ids, groups, proxyParts);
        Image image = new Image(
                edit.endpoints(state, changedTargets),
                edit.slots(tables.touched),
                edit.slices(freedKeys),
                edit.services(state.settings()),
                edit.routes(parts),
                edit.ports(changedPorts),
                Collections.unmodifiableMap(hooks),
                parameters);
        return new ImagePlan(
                image, ids, state, List.copyOf(parts), interfaces, retirements, Set.copyOf(proxyParts.postponed));
    }

    private Hooks hooks(Map<Endpoint, String> paths, Ids ids) {
        boolean hasSamePaths = previous.basis().observed().paths().orElse(null) == paths;
        return hasSamePaths && targets.changed.isEmpty() ? previous.hooks() : Hooks.of(paths, ids.targets());
    }

    private Parameters parameters(long ranges, Retirements retirements) {
        Settings settings = state.settings();
        Map<Integer, Integer> limits = new HashMap<>();
        parts.forEach(part -> part.limits().forEach((index, limit) -> limits.merge(index, limit, Math::min)));
        boolean onlyDsr = !state.proxies().isEmpty()
                && state.proxies().stream().allMatch(proxy -> proxy.option(ProxyOption.MODE) == Mode.DSR);
        boolean protectsTargets = settings.guards().protectTargets();
        return new Parameters(
                settings.timeouts(),
                settings.keepsStatistics() || settings.control().cluster().sharesFlows(),
                settings.keepsStatistics(),
                SEED,
                settings.control().rateLimits(),
                ranges,
                settings.guards().hashSeed().map(HashSeed::key).orElse(HashKey.NONE),
                onlyDsr,
                protectsTargets ? Retirements.listening(state, Map.of()).keySet() : Set.of(),
                limits,
                retirements.retiring());
    }
}
