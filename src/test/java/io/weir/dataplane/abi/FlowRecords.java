// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.abi;

import java.lang.foreign.MemorySegment;

/** Test helpers that read BPF flow records. */
public final class FlowRecords {

    private FlowRecords() {}

    /** Reads the proxy's number, which takes three bytes. */
    public static int proxy(MemorySegment flow) {
        Field bytes = FlowAbi.Flow.PROXY;
        return (int) (bytes.get(flow, 0) | bytes.get(flow, 1) << 8 | bytes.get(flow, 2) << 16);
    }
}
