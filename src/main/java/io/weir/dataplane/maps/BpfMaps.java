// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.MapShape;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;

/** Looks up BPF maps by name. Callers must not close the maps, or use them after their owner is closed. */
public interface BpfMaps {

    /** Throws if there is no such map. */
    BpfMap map(String name);

    /** Makes the programs of an object use these maps. Call this before loading the object. */
    default void shareWith(BpfObject object) {
        object.declaredMaps().forEach(declared -> declared.reuse(map(declared.name())));
        object.globalVariables().reuse(map(MapShape.SETTINGS)); // see settings_value in config_maps.h
    }
}
