package io.weir.engine;

import io.weir.model.NodeId;
import io.weir.policy.HealthTrack;
import java.util.Optional;

/**
 * The result of a target's health checks.
 *
 * @param error of the last failed check; empty if there is none or the target is healthy again
 * @param since milliseconds of the engine's clock, when the engine heard of it
 * @param seenBy the peer that made the checks; empty: this node
 * @param seenByName what people call that peer; empty without one
 */
public record HealthStatus(
        HealthTrack.Status status, String error, long since, Optional<NodeId> seenBy, String seenByName) {

    /** With a peer that goes by its id. */
    public HealthStatus(HealthTrack.Status status, String error, long since, Optional<NodeId> seenBy) {
        this(status, error, since, seenBy, seenBy.map(NodeId::name).orElse(""));
    }

    /** A result of this node's own checks. */
    public HealthStatus(HealthTrack.Status status, String error, long since) {
        this(status, error, since, Optional.empty());
    }

    /** The error, with the name of the peer that saw it. */
    public String text() {
        return seenBy.filter(_ -> status == HealthTrack.Status.UNHEALTHY)
                .map(_ -> (error.isEmpty() ? "" : error + " ") + "(seen by " + seenByName + ")")
                .orElse(error);
    }
}
