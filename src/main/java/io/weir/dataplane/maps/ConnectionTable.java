package io.weir.dataplane.maps;

import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The maps {@code connections} and {@code failure_counts}, which programs fill: counts for each proxy and target. Counts of removed ones are deleted in one
 * walk for many of them, and always before an index is reused.
 */
final class ConnectionTable {

    /** A walk over a full map takes tens of milliseconds. */
    private static final int GONE_BEFORE_A_WALK = 256;

    private final BpfMap connections;
    private final BpfMap failures;
    private final Supplier<Set<Integer>> proxies;
    private final Supplier<Set<Integer>> targets;

    /** Starts at 1, because something may have been removed while no process ran. */
    private int gone = 1;

    /** @param proxies the numbers in use, at each call; the same for targets */
    ConnectionTable(
            BpfMap connections, BpfMap failures, Supplier<Set<Integer>> proxies, Supplier<Set<Integer>> targets) {
        this.connections = connections;
        this.failures = failures;
        this.proxies = proxies;
        this.targets = targets;
    }

    /** A proxy or a target was removed. */
    void noteGone() {
        gone++;
        if (gone >= GONE_BEFORE_A_WALK) {
            forgetGone();
        }
    }

    /** Deletes counts of removed proxies and targets, so that a new target does not inherit them with the index. */
    void forgetGone() {
        if (gone == 0) {
            return;
        }
        Set<Integer> knownProxies = proxies.get();
        Set<Integer> knownTargets = targets.get();
        try (Arena arena = Arena.ofConfined()) {
            List<MemorySegment> removed = new ArrayList<>();
            connections.forEach((key, value) -> {
                boolean gone = !knownProxies.contains(TargetAbi.ConnectionKey.PROXY.getInt(key))
                        || !knownTargets.contains(TargetAbi.ConnectionKey.TARGET.getInt(key));
                // Connections that still exist are counted here when they end.
                if (gone
                        && Counters.sum(connections, value, TargetAbi.ConnectionCounts.ACTIVE, 0) <= 0
                        && Counters.sum(connections, value, TargetAbi.ConnectionCounts.OPEN, 0) <= 0) {
                    removed.add(TargetAbi.ConnectionKey.LAYOUT.allocate(arena).copyFrom(key));
                }
            });
            removed.forEach(connections::delete);
            removed.clear();
            failures.forEach((key, _) -> {
                int target = DiagnosisAbi.FailureKey.TARGET.getInt(key);
                if (!knownProxies.contains(DiagnosisAbi.FailureKey.PROXY.getInt(key))
                        || (target != 0 && !knownTargets.contains(target))) {
                    removed.add(DiagnosisAbi.FailureKey.LAYOUT.allocate(arena).copyFrom(key));
                }
            });
            removed.forEach(failures::delete);
        }
        gone = 0;
    }
}
