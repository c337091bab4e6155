package io.weir.bench;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Btf;
import io.weir.linux.bpf.TestRun;
import java.lang.foreign.Arena;
import java.util.HashMap;
import java.util.Map;

/** Measures the scan that expires idle flows, by running sweep.bpf.c on Weir's flow table. */
final class Sweep implements AutoCloseable {

    private static final int SLICES = 256;

    /**
     * The number of full flow table scans to time. The measurement can start and stop in the middle of a scan, so
     * timing a single scan would be inaccurate.
     */
    private static final int SCANS = 8;

    private static final int MAX_RUNS = 100_000;

    private final BenchObject object;
    private final BpfMap expiry;

    Sweep(WeirTables weir) {
        Map<String, BpfMap> shared = new HashMap<>();
        for (Btf.MapDeclaration map : BenchObject.maps("sweep")) {
            shared.put(map.name(), weir.map(map.name()));
        }
        object = BenchObject.load("sweep", Map.of(), shared, "sweep_slice");
        expiry = weir.map(MapShape.EXPIRY_STATE);
    }

    /** The CPU time in milliseconds to scan the whole table. */
    double scanMillis() {
        TestRun slices = TestRun.packet(new byte[64]).repeat(SLICES);
        long start = completedScans();
        double nanos = 0;
        int runs = 0;
        while (completedScans() - start < SCANS) {
            nanos += (double) slices.run(object.program("sweep_slice")).nanos() * SLICES;
            if (++runs > MAX_RUNS) {
                throw new IllegalStateException("the expiry scan did not finish");
            }
        }
        return nanos / (completedScans() - start) / 1e6;
    }

    private long completedScans() {
        try (Arena arena = Arena.ofConfined()) {
            return NodeAbi.Expiry.ROUNDS.get(expiry.firstValue(arena));
        }
    }

    @Override
    public void close() {
        object.close();
    }
}
