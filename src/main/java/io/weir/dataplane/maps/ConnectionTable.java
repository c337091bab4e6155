package io.weir.dataplane.maps;

import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Cleans up the maps {@code connections} and {@code failure_counts}, which hold counters for each proxy and target. The
 * counters of removed proxies and targets are deleted in batches, and always before a target index is reused.
 */
final class ConnectionTable {

    /** A cleanup runs after this many removals of proxies and targets. Each cleanup can take tens of milliseconds. */
    private static final int GONE_BEFORE_A_WALK = 256;

    private final BpfMap connections;
    private final BpfMap failures;
    private final Supplier<Set<Integer>> proxies;
    private final Supplier<Set<Integer>> targets;

    /**
     * The number of removals since the last cleanup. It starts at 1, so that the first cleanup is not skipped: the
     * previous process may have left counters behind.
     */
    private int gone = 1;

    ConnectionTable(Function<String, BpfMap> maps, Supplier<Set<Integer>> proxies, Supplier<Set<Integer>> targets) {
        this.connections = maps.apply(MapShape.CONNECTIONS);
        this.failures = maps.apply(MapShape.FAILURE_COUNTS);
        this.proxies = proxies;
        this.targets = targets;
    }

    void noteGone() {
        gone++;
        if (gone >= GONE_BEFORE_A_WALK) {
            forgetGone();
        }
    }

    /** Deletes the counts of removed proxies and targets, so that a reused index starts at zero. */
    void forgetGone() {
        if (gone == 0) {
            return;
        }
        Set<Integer> knownProxies = proxies.get();
        Set<Integer> knownTargets = targets.get();
        List<MemorySegment> removed = new ArrayList<>();
        connections.forEach((key, value) -> {
            boolean gone = !knownProxies.contains(TargetAbi.ConnectionKey.PROXY.getInt(key))
                    || !knownTargets.contains(TargetAbi.ConnectionKey.TARGET.getInt(key));
            // Keep counters that are above 0, because the data path decrements them when the connections end.
            if (gone
                    && PerCpu.sum(connections, value, TargetAbi.ConnectionCounts.ACTIVE, 0) <= 0
                    && PerCpu.sum(connections, value, TargetAbi.ConnectionCounts.OPEN, 0) <= 0) {
                removed.add(TargetAbi.ConnectionKey.LAYOUT.allocate().copyFrom(key));
            }
        });
        removed.forEach(connections::remove);
        removed.clear();
        failures.forEach((key, _) -> {
            int target = DiagnosisAbi.FailureKey.TARGET.getInt(key);
            if (!knownProxies.contains(DiagnosisAbi.FailureKey.PROXY.getInt(key))
                    || (target != 0 && !knownTargets.contains(target))) {
                removed.add(DiagnosisAbi.FailureKey.LAYOUT.allocate().copyFrom(key));
            }
        });
        removed.forEach(failures::remove);
        gone = 0;
    }
}
