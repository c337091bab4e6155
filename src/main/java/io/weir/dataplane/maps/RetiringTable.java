// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.NodeAbi.RetiringLink;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** The map {@code retiring_links}: interfaces whose listeners were removed, but which still have connections. */
record RetiringTable(BpfMap map) {

    /**
     * A proxy number that no real proxy has. Each interface gets one extra entry with this number, so that the map
     * lists the interface even if it has no proxies left.
     */
    private static final int NO_PROXY = 0;

    private record Key(int interfaceIndex, int proxy) {

        MemorySegment encode() {
            MemorySegment key = RetiringLink.LAYOUT.allocate();
            RetiringLink.INTERFACE.set(key, interfaceIndex);
            RetiringLink.PROXY.set(key, proxy);
            return key;
        }
    }

    Map<Integer, Set<Integer>> read() {
        Map<Integer, Set<Integer>> retiring = new HashMap<>();
        for (Key key : keys()) {
            Set<Integer> proxies = retiring.computeIfAbsent(key.interfaceIndex(), _ -> new HashSet<>());
            if (key.proxy() != NO_PROXY) {
                proxies.add(key.proxy());
            }
        }
        return retiring;
    }

    void put(Map<Integer, Set<Integer>> retiring) {
        Set<Key> wanted = new HashSet<>();
        retiring.forEach((index, proxies) -> {
            wanted.add(new Key(index, NO_PROXY));
            proxies.forEach(proxy -> wanted.add(new Key(index, proxy)));
        });
        Set<Key> gone = keys();
        gone.removeAll(wanted);
        wanted.forEach(key -> map.put(key.encode(), BpfMap.word(1)));
        gone.forEach(key -> map.remove(key.encode()));
    }

    private Set<Key> keys() {
        Set<Key> keys = new HashSet<>();
        map.forEach((key, _) -> keys.add(new Key(RetiringLink.INTERFACE.getInt(key), RetiringLink.PROXY.getInt(key))));
        return keys;
    }
}
