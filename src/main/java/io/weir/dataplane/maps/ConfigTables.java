package io.weir.dataplane.maps;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.VipFilter;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** The BPF maps that hold the configuration. The engine's thread writes them; {@link Image} models their content. */
public final class ConfigTables implements AutoCloseable {

    private final TargetTable targets;
    private final SourceTable sources;
    private final SlotTable slots;
    private final ServiceTable services;
    private final SniTable sniRoutes;
    private final PortTable ports;
    private final SettingsTable settings;
    private final GuardTables guards;
    private final RetiringTable retiring;
    private final ConnectionTable connections;
    private final AccessLists access;
    private final ProxyTable proxies;
    private final LoadTable loads;
    private final ListenerInterfaces listenerInterfaces;

    /** Whether the maps are new and nothing has been written yet. Skipping their scans makes a start faster. */
    private volatile boolean isEmpty;

    private boolean mayHaveUnused;

    /** @param sourcesOfFlows returns the indices of the source addresses that are still in use by flows */
    public ConfigTables(BpfMaps maps, boolean isEmpty, Supplier<Set<Integer>> sourcesOfFlows) {
        this.sources = new SourceTable(maps, () -> usedSources(sourcesOfFlows.get()));
        this.isEmpty = isEmpty;
        this.targets = new TargetTable(maps);
        this.slots = new SlotTable(maps);
        this.services = new ServiceTable(maps, sources);
        this.sniRoutes = new SniTable(maps, services);
        this.ports = new PortTable(maps.map(MapShape.PORTS));
        this.settings = new SettingsTable(maps.map(MapShape.SETTINGS));
        this.guards = new GuardTables(maps.map(MapShape.TARGET_HOSTS), maps.map(MapShape.CLIENT_LINKS));
        this.retiring = new RetiringTable(maps.map(MapShape.RETIRING_LINKS));
        this.access = new AccessLists(maps.map(MapShape.ACCESS_LISTS));
        this.proxies = new ProxyTable(maps.map(MapShape.PROXY_OPTIONS), settings);
        this.loads = new LoadTable(maps.map(MapShape.LOADS));
        this.listenerInterfaces = new ListenerInterfaces(settings::writeListenerInterfaces);
        this.connections = new ConnectionTable(maps, services, targets);
    }

    /** Tells the data path whether this node replicates its flows to peers. */
    public void writeReplicates(boolean replicates) {
        settings.writeReplicates(replicates);
        listenerInterfaces.setReplicates(replicates);
    }

    /**
     * Prepares the maps at startup. Only the process that owns the maps may call this.
     *
     * @param addFlows called if the {@link VipFilter} is rebuilt, to add the VIPs of all existing flows to it
     */
    public void initialize(Consumer<VipFilter> addFlows) {
        guards.initialize(isEmpty ? Map.of() : targets.read());
        sniRoutes.deleteOrphans();
        removeUnused(false);
        Set<Image.ServiceKey> listeners = services.services().keySet();
        listenerInterfaces.initialize(listeners);
        if (settings.vipFilter().matchesAll()) {
            VipFilter filter = VipFilter.of(
                    listeners.stream().map(Image.ServiceKey::address).toList());
            if (!filter.matchesAll()) {
                addFlows.accept(filter);
                sources.addresses().forEach(source -> filter.add(Optional.of(source)));
            }
            settings.write(filter);
        }
    }

    /**
     * Deletes unused access lists and proxy options, and stale counters if their cleanup is due. Call this after a
     * configuration change is fully written.
     */
    public void cleanUp() {
        connections.cleanUpIfDue();
        if (mayHaveUnused && (access.hasAny() || proxies.hasAny())) {
            removeUnused(true);
        }
        mayHaveUnused = false;
    }

    private void removeUnused(boolean isComplete) {
        Collection<Image.Service> used = services.services().values();
        Set<Long> lists = new HashSet<>();
        used.forEach(service -> lists.add(service.options().access().id()));
        lists.remove(0L); // 0 means "no access list"
        access.retain(lists, isComplete);
        proxies.retain(used.stream().map(Image.Service::proxy).collect(Collectors.toSet()));
    }

    public LoadTable loads() {
        return loads;
    }

    public SettingsTable settings() {
        return settings;
    }

    public SourceTable sources() {
        return sources;
    }

    private Set<Integer> usedSources(Set<Integer> usedByFlows) {
        Set<Integer> used = new HashSet<>(usedByFlows);
        used.addAll(services.sourceNumbers());
        used.addAll(targets.sourceNumbers());
        return used;
    }

    public TargetTable targets() {
        return targets;
    }

    public Image read(Map<String, Image.Hook> hooks) {
        Map<Image.GroupKey, Image.Slice> groups = isEmpty ? Map.of() : slots.groups();
        Map<Image.Slice, Image.Slots> contents = new HashMap<>();
        groups.values().forEach(slice -> contents.computeIfAbsent(slice, slots::slots));
        Map<Image.Match, Image.Route> routes = new HashMap<>(services.routes());
        routes.putAll(sniRoutes.read());
        return new Image(
                isEmpty ? Map.of() : targets.read(),
                contents,
                groups,
                services.services(),
                routes,
                isEmpty ? Map.of() : ports.read(),
                hooks,
                settings.parameters().with(guards.links(), isEmpty ? Map.of() : loads.limits(), retiring.read()));
    }

    public void apply(Write write) {
        isEmpty = false;
        switch (write) {
            case Write.PutTarget put -> {
                connections.cleanUp();
                targets.put(put.index(), put.endpoint());
                guards.put(put.index(), put.endpoint());
            }
            case Write.RemoveTarget remove -> {
                targets.remove(remove.index(), remove.endpoint());
                guards.remove(remove.index());
                connections.countRemoval();
            }
            case Write.PutSlots put -> slots.put(put.slice(), put.slots());
            case Write.PutGroup put -> slots.put(put.group(), put.slice());
            case Write.PutService put -> {
                settings.addToVipFilter(put.key().address());
                access.put(put.service().options().access());
                proxies.put(put.service().proxy(), put.service().options().proxyOptions());
                listenerInterfaces.add(put.key());
                services.put(put.key(), put.service());
                mayHaveUnused = true;
            }
            case Write.RemoveService remove -> {
                services.remove(remove.key());
                listenerInterfaces.remove(remove.key());
                connections.countRemoval();
                sniRoutes.scheduleCleanup();
                mayHaveUnused = true;
            }
            case Write.PutRoute(Image.RouteKey key, var route) -> services.put(key, route);
            case Write.PutRoute(Image.SniKey key, var route) -> sniRoutes.put(key, route);
            case Write.RemoveRoute(Image.RouteKey key) -> services.remove(key);
            case Write.RemoveRoute(Image.SniKey key) -> sniRoutes.remove(key);
            case Write.PutPort put -> ports.put(put.port(), put.bits());
            case Write.PutParameters put -> {
                guards.putLinks(put.parameters().guarded());
                retiring.put(put.parameters().retiring());
                loads.putLimits(put.parameters().maxConnections());
                settings.write(put.parameters());
            }
            case Write.Attach _, Write.Detach _ ->
                throw new IllegalArgumentException(write + " is not a write to a map");
        }
    }

    @Override
    public void close() {
        slots.close();
        ports.close();
        loads.close();
        settings.close();
    }
}
