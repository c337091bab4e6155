// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfProgram;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Loads Weir's XDP program several times, with the same maps. Depending on where the kernel places its code, one copy
 * can take 70% longer per packet than another.
 */
final class XdpCopies implements AutoCloseable {

    /** The median of five copies is not affected by one or two slow copies. */
    private static final int COUNT = 5;

    private final List<BpfObjects> copies = new ArrayList<>();

    /** Returns the copies. The first call loads them, and makes them use these maps. */
    List<BpfProgram> of(Map<String, BpfMap> maps, Sizes sizes) {
        ObjectFiles xdpOnly = new ObjectFiles(List.of(BpfObjects.XDP), Map.of());
        while (copies.size() < COUNT) {
            copies.add(BpfObjects.startLoading(xdpOnly, sizes, maps, () -> List.of(BpfObjects.XDP)));
        }
        return copies.stream().map(copy -> copy.program(BpfObjects.XDP)).toList();
    }

    @Override
    public void close() {
        copies.forEach(BpfObjects::close);
    }
}
