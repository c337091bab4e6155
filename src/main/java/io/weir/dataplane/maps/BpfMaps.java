// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.linux.bpf.BpfMap;

/** Looks up BPF maps by name. Callers must not close the maps, or use them after their owner is closed. */
public interface BpfMaps {

    /** Throws if there is no such map. */
    BpfMap map(String name);
}
