// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.NodeAbi.RetiringLink;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** The map {@code retiring_links}: interfaces whose listeners were removed, but which still have connections. */
record RetiringTable(BpfMap map) {

    /** The proxy number of a marker entry that each listed interface has. The data path looks up only the markers. */
    private static final int NO_PROXY = 0;

    private record Key(int interfaceIndex, int proxy) {

        MemorySegment encode(Arena arena) {
            MemorySegment key = RetiringLink.LAYOUT.allocate(arena);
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
        try (Arena arena = Arena.ofConfined()) {
            wanted.forEach(key -> map.update(key.encode(arena), arena.allocateFrom(JAVA_INT, 1)));
            gone.forEach(key -> map.delete(key.encode(arena)));
        }
    }

    private Set<Key> keys() {
        Set<Key> keys = new HashSet<>();
        map.forEach((key, _) -> keys.add(new Key(RetiringLink.INTERFACE.getInt(key), RetiringLink.PROXY.getInt(key))));
        return keys;
    }
}
