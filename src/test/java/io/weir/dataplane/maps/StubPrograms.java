package io.weir.dataplane.maps;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.testing.Clang;
import java.util.Map;

/**
 * BPF objects for tests in which no packet reaches the programs. Verifying the real TC and XDP programs takes seconds,
 * so they are replaced by stubs that pass every packet. The maps and all other programs are the real ones.
 */
public final class StubPrograms {

    /** The compiled stubs. Each uses a map, so that a leaked stub shows up as a leaked map. */
    private static final byte[] STUBS = Clang.compileBpf("""
            #include <linux/pkt_cls.h>
            #include "abi/diagnosis_maps.h"
            #define STUB(section, name, verdict) \\
                SEC(section) int name(void *context) { bpf_map_lookup_elem(&settings, &(__u32){ 0 }); return verdict; }
            STUB("?tc", weir_ingress, TC_ACT_UNSPEC)
            STUB("?tc", weir_egress, TC_ACT_UNSPEC)
            STUB("?tc", weir_wait, TC_ACT_UNSPEC)
            STUB("?tc", weir_explain, TC_ACT_UNSPEC)
            STUB("?xdp.frags", weir_xdp, XDP_PASS)
            STUB("?xdp.frags", weir_xdp_local, XDP_PASS)
            STUB("?xdp", weir_xdp_generic, XDP_PASS)
            """);

    private StubPrograms() {}

    public static ObjectFiles files() {
        return new ObjectFiles(ObjectFiles.NAMES, Map.of("weir_tc", STUBS, "weir_xdp", STUBS));
    }
}
