// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.PoolAbi;
import io.weir.engine.image.ServiceOptions.ProxyOptions;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Set;

/** The map {@code proxy_options}: a copy of the listeners' timeouts and persistence settings, keyed by proxy number. */
final class ProxyTable {
    private final BpfMap map;
    private final SettingsTable settings;
    private final Set<Integer> written;

    ProxyTable(BpfMap map, SettingsTable settings) {
        this.map = map;
        this.settings = settings;
        this.written = map.intKeys();
    }

    void put(int proxy, ProxyOptions options) {

        if (!options.equals(ProxyOptions.NONE)) {
            MemorySegment value = PoolAbi.ProxyOptions.LAYOUT.allocate();
            write(value, options);
            map.put(proxy, value);
            written.add(proxy);
        } else if (written.remove(proxy)) {
            map.remove(proxy);
        }
        settings.writeHasProxyOptions(hasAny());
    }

    void retain(Set<Integer> proxies) {
        List.copyOf(written).stream()
                .filter(proxy -> !proxies.contains(proxy))
                .forEach(proxy -> put(proxy, ProxyOptions.NONE));
    }

    boolean hasAny() {
        return !written.isEmpty();
    }

    static void write(MemorySegment struct, ProxyOptions options) {
        PoolAbi.ProxyOptions.ESTABLISHED_TIMEOUT_SEC.set(struct, options.establishedSeconds());
        PoolAbi.ProxyOptions.UDP_TIMEOUT_SEC.set(struct, options.udpSeconds());
        PoolAbi.ProxyOptions.PERSISTENCE_GROUP.set(struct, options.persistenceGroup());
        PoolAbi.ProxyOptions.PERSISTENCE_TIMEOUT_SEC.set(struct, options.persistenceSeconds());
        PoolAbi.ProxyOptions.PERSISTENCE_PREFIX.set(struct, 0, options.prefixV4());
        PoolAbi.ProxyOptions.PERSISTENCE_PREFIX.set(struct, 1, options.prefixV6());
        PoolAbi.ProxyOptions.RESETS_IDLE.set(struct, options.resetsIdle() ? 1 : 0);
    }

    static ProxyOptions read(MemorySegment struct) {
        return new ProxyOptions(
                PoolAbi.ProxyOptions.ESTABLISHED_TIMEOUT_SEC.get(struct),
                PoolAbi.ProxyOptions.UDP_TIMEOUT_SEC.get(struct),
                PoolAbi.ProxyOptions.PERSISTENCE_GROUP.getInt(struct),
                PoolAbi.ProxyOptions.PERSISTENCE_TIMEOUT_SEC.get(struct),
                (int) PoolAbi.ProxyOptions.PERSISTENCE_PREFIX.get(struct, 0),
                (int) PoolAbi.ProxyOptions.PERSISTENCE_PREFIX.get(struct, 1),
                PoolAbi.ProxyOptions.RESETS_IDLE.get(struct) != 0);
    }
}
