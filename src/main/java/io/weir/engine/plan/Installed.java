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
 * @param replicaTargets the targets that need an index because TCP connections replicated from peers use them
 * @param oldestFlows scans the flow table, and returns the age of the oldest flow for each proxy id
 * @param checksRetiring whether to check now for interfaces that have neither listeners nor flows left
 */
public record Installed(
        Image image,
        Set<Integer> idleTargets,
        Set<Endpoint> replicaTargets,
        Supplier<Map<Integer, Duration>> oldestFlows,
        boolean checksRetiring) {}
