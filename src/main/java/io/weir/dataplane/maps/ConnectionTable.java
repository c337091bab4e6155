package io.weir.dataplane.maps;

import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.linux.bpf.BpfMap;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.IntPredicate;

/**
 * Deletes the connection and failure counters of removed proxies and targets, in batches. A target's counters must be
 * gone before its index is reused.
 */
final class ConnectionTable {

    /**
     * Stale counters are cleaned up once this many proxies or targets have been removed. Cleaning up
     * after every removal would be too slow, because a cleanup can take tens of milliseconds.
     */
    private static final int REMOVALS_PER_CLEANUP = 256;

    private final BpfMap connections;
    private final BpfMap failures;
    private final ServiceTable services;
    private final TargetTable targets;

    /**
     * The number of targets and listeners removed since the last cleanup. Starts at 1 so that the first cleanup is not
     * skipped: a previous process may have left stale counters.
     */
    private int removals = 1;

    ConnectionTable(BpfMaps maps, ServiceTable services, TargetTable targets) {
        this.connections = maps.map(MapShape.CONNECTIONS);
        this.failures = maps.map(MapShape.FAILURE_COUNTS);
        this.services = services;
        this.targets = targets;
    }

    void countRemoval() {
        removals++;
    }

    /** Call this at the end of a configuration change, so that even a large change needs only one cleanup. */
    void cleanUpIfDue() {
        if (removals >= REMOVALS_PER_CLEANUP) {
            cleanUp();
        }
    }

    void cleanUp() {
        if (removals == 0) {
            return;
        }
        Set<Integer> knownProxies = services.proxies();
        Map<Integer, Boolean> cache = new HashMap<>();
        IntPredicate isKnown = target ->
                cache.computeIfAbsent(target, _ -> targets.find(target).isPresent());
        connections.removeIf((key, value) -> {
            boolean isConfigured = knownProxies.contains(TargetAbi.ConnectionKey.PROXY.getInt(key))
                    && isKnown.test(TargetAbi.ConnectionKey.TARGET.getInt(key));
            // A removed target may still have open connections, which need their counters.
            return !isConfigured
                    && PerCpu.sum(connections, value, TargetAbi.ConnectionCounts.ACTIVE, 0) <= 0
                    && PerCpu.sum(connections, value, TargetAbi.ConnectionCounts.OPEN, 0) <= 0;
        });
        failures.removeIf((key, _) -> {
            int target = DiagnosisAbi.FailureKey.TARGET.getInt(key);
            return !knownProxies.contains(DiagnosisAbi.FailureKey.PROXY.getInt(key))
                    || (target != 0 && !isKnown.test(target));
        });
        removals = 0;
    }
}
