package io.weir.policy;

import io.weir.model.ProxyTarget;
import java.time.Duration;

/** A change of a target's state that this node must send to its peers, as a {@link SharedFact}. */
public sealed interface Decision {

    ProxyTarget target();

    /** This node's health checks of the target have produced a new result. */
    record Checked(ProxyTarget target, boolean healthy, String error) implements Decision {}

    /** This node no longer runs health checks on the target. */
    record Unchecked(ProxyTarget target) implements Decision {}

    /**
     * The target's circuit breaker has opened, from the closed or the half-open state. {@code held} is true if an
     * operator opened it.
     */
    record Opened(ProxyTarget target, boolean held, String why) implements Decision {}

    record Closed(ProxyTarget target) implements Decision {}

    record Drained(ProxyTarget target, Duration timeout) implements Decision {}

    record Undrained(ProxyTarget target) implements Decision {}

    default SharedFact.Kind kind() {
        return switch (this) {
            case Checked _, Unchecked _ -> SharedFact.Kind.HEALTH;
            case Opened _, Closed _ -> SharedFact.Kind.CIRCUIT;
            case Drained _, Undrained _ -> SharedFact.Kind.DRAIN;
        };
    }
}
