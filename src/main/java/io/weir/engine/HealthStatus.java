package io.weir.engine;

import io.weir.model.NodeId;
import io.weir.policy.HealthTrack;
import java.util.Optional;
import java.util.function.Function;

/**
 * The result of a target's health checks.
 *
 * @param error the error of the last failed check; empty if the target is healthy
 * @param since when the engine received the result, in milliseconds of its clock
 * @param seenBy the peer that ran the checks; empty for this node
 */
public record HealthStatus(HealthTrack.Status status, String error, long since, Optional<NodeId> seenBy) {

    /** Creates a result that comes from this node's own health checks. */
    public HealthStatus(HealthTrack.Status status, String error, long since) {
        this(status, error, since, Optional.empty());
    }

    /** Returns the error message. If a peer ran the failed check, the peer's id is appended. */
    public String text() {
        return text(NodeId::name);
    }

    /** Returns the error message, such as "timeout (seen by lb2)". */
    public String text(Function<NodeId, String> names) {
        return seenBy.filter(_ -> status == HealthTrack.Status.UNHEALTHY)
                .map(node -> (error.isEmpty() ? "" : error + " ") + "(seen by " + names.apply(node) + ")")
                .orElse(error);
    }
}
