package io.weir.engine.plan;

import io.weir.engine.image.Image;
import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The current state of the data path. The planner uses it to decide when to reuse an id or detach an interface.
 *
 * @param image the contents of the BPF maps. Ids in these maps must not be reused
 * @param idleTargets the indices of targets without flows
 * @param replicaTargets the targets of replicated TCP connections. Each still needs a map index
 * @param oldestFlows supplies the age of each proxy's oldest flow, by proxy id. Each call scans the flow table
 * @param checksRetiring whether to look for remaining connections on interfaces whose listeners were removed
 */
public record Installed(
        Image image,
        Set<Integer> idleTargets,
        Set<Endpoint> replicaTargets,
        Supplier<Map<Integer, Duration>> oldestFlows,
        boolean checksRetiring) {}
