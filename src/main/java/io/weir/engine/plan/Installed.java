package io.weir.engine.plan;

import io.weir.engine.image.Image;
import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The current state of the data path, which the planner needs in order to reuse ids and detach interfaces safely.
 *
 * @param image the contents of the BPF maps. An id is not reused while it appears in these maps
 * @param idleTargets the indices of targets without flows
 * @param replicaTargets the targets that still need a map index because replicated TCP connections go to them
 * @param oldestFlows supplies the age of each proxy's oldest flow, by proxy id. Each call scans the flow table
 * @param checksRetiring true to look for remaining connections on interfaces whose listeners were removed
 */
public record Installed(
        Image image,
        Set<Integer> idleTargets,
        Set<Endpoint> replicaTargets,
        Supplier<Map<Integer, Duration>> oldestFlows,
        boolean checksRetiring) {}
