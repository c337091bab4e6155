package io.weir.dataplane.maps;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.ServiceAbi.SniKey;
import io.weir.engine.image.Image;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/** Writes the map {@code sni_routes}, and deletes the counters of removed proxies from {@code hello_counts}. */
final class SniTable {

    private final BpfMap routes;
    private final BpfMap counts;
    private final Supplier<Set<Integer>> proxies;

    /** Whether removed proxies may still have counters. Initially true, as a crash may have prevented a cleanup. */
    private boolean mayHaveOrphans = true;

    /** @param proxies supplies the numbers of the proxies that have a listener */
    SniTable(BpfMap routes, BpfMap counts, Supplier<Set<Integer>> proxies) {
        this.routes = routes;
        this.counts = counts;
        this.proxies = proxies;
    }

    void put(Image.SniKey key, Image.Route route) {
        forgetOrphans();
        routes.put(key(key), ServiceTable.value(route));
    }

    void remove(Image.SniKey key) {
        forgetOrphans();
        routes.remove(key(key));
    }

    Map<Image.SniKey, Image.Route> read() {
        Map<Image.SniKey, Image.Route> found = new HashMap<>();
        routes.forEach((key, value) -> found.put(
                new Image.SniKey(SniKey.PROXY.getInt(key), key.getString(SniKey.NAME.offset())),
                ServiceTable.route(value)));
        return found;
    }

    /**
     * Notes that a listener was removed. Its proxy may be gone too, and may have left SNI counters behind. Those
     * counters are deleted by {@link #forgetOrphans}, at the latest when an SNI route is next added or removed.
     *
     * <p>A configuration change removes listeners before it removes routes. The cleanup therefore runs once for the
     * whole change, not once for each listener.
     */
    void noteListenerGone() {
        mayHaveOrphans = true;
    }

    /** Deletes the counters of removed proxies, so that a new proxy with the same ID does not inherit them. */
    void forgetOrphans() {
        if (!mayHaveOrphans) {
            return;
        }
        Set<Integer> orphans = new HashSet<>();
        counts.forEach((key, value) -> orphans.add(key.get(JAVA_INT, 0)));
        if (!orphans.isEmpty()) {
            orphans.removeAll(proxies.get());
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
