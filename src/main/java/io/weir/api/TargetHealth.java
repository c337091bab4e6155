package io.weir.api;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.probe.HealthProber;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;

/**
 * The health of a target.
 *
 * @param status the result of the checks; UNKNOWN if there is no result yet, or the target has no checks
 * @param error the error of the last failed check; empty if there is none or the target is healthy again
 * @param since when the target got this status
 * @param forced the operator's override: true for healthy, false for administratively down
 * @param checks the check and its last result; empty if this node does not check the target
 * @param checkedBy the other nodes that check the target instead of this one
 */
public record TargetHealth(
        ProxyTarget target,
        HealthTrack.Status status,
        String error,
        Optional<Instant> since,
        Optional<Boolean> forced,
        Optional<HealthProber.Standing> checks,
        Set<NodeId> checkedBy) {

    public TargetHealth {
        checkedBy = Set.copyOf(checkedBy);
    }

    /** Whether the target is healthy. The status UNKNOWN counts as healthy if this node does not check the target. */
    public boolean isHealthy() {
        return forced.orElse(
                status == HealthTrack.Status.HEALTHY || status == HealthTrack.Status.UNKNOWN && checks.isEmpty());
    }
}
