// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.Sizes;
import java.lang.foreign.Arena;
import java.util.Map;

/** Installs the programs of limit.bpf.c, which make only the memory accesses and kernel calls that Weir cannot avoid. */
final class MachineLimit implements AutoCloseable {

    /** The indices of the programs in the {@link Driver}. They follow those of {@link Contenders}. */
    static final int ESTABLISHED_V4 = 4;

    static final int ESTABLISHED_V6 = 5;
    static final int HANDSHAKE_V4 = 6;
    static final int ESTABLISHED_IPIP = 7;

    private final BenchObject object;

    MachineLimit(Driver driver, int connections) {
        int buckets = new Sizes(connections).buckets();
        this.object = BenchObject.load(
                "limit",
                Map.of("table", buckets),
                Map.of(),
                "established_v4",
                "established_v6",
                "handshake_v4",
                "established_ipip");
        try (Arena arena = Arena.ofConfined()) {
            object.map("bucket_count").update(arena.allocateFrom(JAVA_INT, 0), arena.allocateFrom(JAVA_INT, buckets));
        }
        driver.install(ESTABLISHED_V4, object.program("established_v4"));
        driver.install(ESTABLISHED_V6, object.program("established_v6"));
        driver.install(HANDSHAKE_V4, object.program("handshake_v4"));
        driver.install(ESTABLISHED_IPIP, object.program("established_ipip"));
    }

    @Override
    public void close() {
        object.close();
    }
}
