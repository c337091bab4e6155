package io.weir.dataplane.maps;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.linux.bpf.BpfMap;
import java.util.List;
import java.util.Map;

/** Test helper that loads the data path's BPF maps and programs in one call. */
public final class LoadedObjects {

    private LoadedObjects() {}

    /** Loads the BPF maps and programs, and waits until the kernel has accepted the programs. */
    public static BpfObjects load(ObjectFiles files, Sizes sizes, Map<String, BpfMap> existing) {
        BpfObjects objects = BpfObjects.startLoading(files, sizes, existing, List::of);
        try {
            objects.awaitPrograms();
            return objects;
        } catch (RuntimeException e) {
            objects.close();
            throw e;
        }
    }
}
