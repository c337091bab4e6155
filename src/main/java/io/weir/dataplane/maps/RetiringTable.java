// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.NodeAbi.RetiringLink;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/** The map {@code retiring_links}: interfaces whose listeners were removed, but which still have connections. */
record RetiringTable(BpfMap map) {

    /** A placeholder proxy id. It lets the map list an interface that has no proxies. */
    private static final int NO_PROXY = 0;

    Map<Integer, Set<Integer>> read() {
        Map<Integer, Set<Integer>> retiring = new HashMap<>();
        map.forEach((key, _) -> retiring.computeIfAbsent(RetiringLink.INTERFACE.getInt(key), _ -> new HashSet<>())
                .add(RetiringLink.PROXY.getInt(key)));
        retiring.values().forEach(proxies -> proxies.remove(NO_PROXY));
        return retiring;
    }

    void put(Map<Integer, Set<Integer>> retiring) {
        List<MemorySegment> keys = new ArrayList<>();
        retiring.forEach((index, proxies) -> {
            keys.add(key(index, NO_PROXY));
            proxies.forEach(proxy -> keys.add(key(index, proxy)));
        });
        map.replaceKeys(keys, Function.identity());
    }

    private static MemorySegment key(int interfaceIndex, int proxy) {
        MemorySegment key = RetiringLink.LAYOUT.allocate();
        RetiringLink.INTERFACE.set(key, interfaceIndex);
        RetiringLink.PROXY.set(key, proxy);
        return key;
    }
}
