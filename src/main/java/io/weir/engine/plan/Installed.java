package io.weir.engine.plan;

import io.weir.engine.image.Image;
import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The current state of the data path.
 *
 * @param image the contents of the BPF maps. Ids in these maps must not be reused
 * @param idleTargets the targets without flows
 * @param replicaTargets the targets of flows replicated from peers
 * @param oldestFlows scans the flow table for the age of each proxy's oldest flow
 * @param checksRetiring true if it is time to look for unused interfaces to detach
 */
public record Installed(
        Image image,
        Set<Integer> idleTargets,
        Set<Endpoint> replicaTargets,
        Supplier<Map<Integer, Duration>> oldestFlows,
        boolean checksRetiring) {}
