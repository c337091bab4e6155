// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.linux.bpf.BpfMap;

/** The maps of a data path, by name. A class that is given the maps must not close them, and must not outlive them. */
public interface BpfMaps {

    /** Throws if there is no such map. */
    BpfMap map(String name);
}
