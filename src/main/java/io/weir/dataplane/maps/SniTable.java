package io.weir.dataplane.maps;

import io.weir.dataplane.abi.HelloAbi.SniKey;
import io.weir.dataplane.abi.MapShape;
import io.weir.engine.image.Image;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/** Writes the map {@code sni_routes}, and deletes the counters of removed proxies from {@code hello_counts}. */
final class SniTable {

    private final BpfMap routes;
    private final BpfMap counts;
    private final ServiceTable services;

    /** Whether counters of removed proxies may remain. Starts as true, because a crash can leave some behind. */
    private boolean mayHaveOrphans = true;

    SniTable(BpfMaps maps, ServiceTable services) {
        this.routes = maps.map(MapShape.SNI_ROUTES);
        this.counts = maps.map(MapShape.HELLO_COUNTS);
        this.services = services;
    }

    void put(Image.SniKey key, Image.Route route) {
        deleteOrphans();
        routes.put(key(key), ServiceTable.value(route));
    }

    void remove(Image.SniKey key) {
        deleteOrphans();
        routes.remove(key(key));
    }

    Map<Image.SniKey, Image.Route> read() {
        Map<Image.SniKey, Image.Route> found = new HashMap<>();
        routes.forEach((key, value) -> found.put(
                new Image.SniKey(SniKey.PROXY.getInt(key), key.getString(SniKey.NAME.offset())),
                ServiceTable.route(value)));
        return found;
    }

    /** Call this when a listener is removed. The counters of removed proxies are then deleted later, in one batch. */
    void scheduleCleanup() {
        mayHaveOrphans = true;
    }

    /** Deletes the counters of removed proxies, so that a new proxy with the same ID does not inherit them. */
    void deleteOrphans() {
        if (!mayHaveOrphans) {
            return;
        }
        Set<Integer> orphans = counts.intKeys();
        if (!orphans.isEmpty()) {
            orphans.removeAll(services.proxies());
        }
        orphans.forEach(counts::remove);
        mayHaveOrphans = false;
    }

    private static MemorySegment key(Image.SniKey key) {
        MemorySegment struct = SniKey.LAYOUT.allocate();
        SniKey.PROXY.set(struct, key.proxy());
        struct.setString(SniKey.NAME.offset(), key.name());
        return struct;
    }
}
