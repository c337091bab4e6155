package io.weir.engine;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.VipRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** A notification to subscribers that the state of a target, a VIP or a node has changed. */
public sealed interface Notice {

    /** A target's health has changed. {@code error} is the error of the last failed check, and may be empty. */
    record HealthNotice(ProxyTarget target, HealthTrack.Status status, String error) implements Notice {}

    /** The operator has overridden a target's health or, if {@code healthy} is empty, removed the override. */
    record ForcedNotice(ProxyTarget target, Optional<Boolean> healthy) implements Notice {}

    record CircuitNotice(ProxyTarget target, CircuitStatus from, CircuitStatus to) implements Notice {}

    record DrainNotice(ProxyTarget target, DrainStatus status) implements Notice {}

    /** The effective weights of a proxy's targets have changed and are installed in the data path. */
    record WeightsNotice(String proxy) implements Notice {}

    /** A VRRP role change reported by keepalived. {@code why} is a note such as "was backup", and may be empty. */
    record VipNotice(String instance, VipRole role, String why) implements Notice {}

    /** A membership change of another node. {@code detail} is an explanation for operators, and may be empty. */
    record MemberNotice(NodeId node, MemberChange change, String detail) implements Notice {}

    enum MemberChange {
        JOIN,
        /** The node restarted so quickly that it was never suspected of being down. */
        RESTART,
        /** The node does not answer. */
        SUSPECT,
        /** A suspected node answers again. */
        RECOVER,
        /** The node shut down cleanly. */
        LEAVE,
        DEAD,
        /** The node cannot join, because a live member already has the same name. */
        NAME_TAKEN
    }

    /** Creates a notice for each change of a target's health, override, circuit or drain. */
    static List<Notice> between(Conditions before, Conditions after) {
        List<Notice> notices = new ArrayList<>();
        for (ProxyTarget target : Conditions.differing(before.health(), after.health())) {
            if (after.health().get(target) instanceof HealthStatus health) {
                notices.add(new HealthNotice(target, health.status(), health.text()));
            }
        }
        for (ProxyTarget target : Conditions.differing(before.forced(), after.forced())) {
            notices.add(
                    new ForcedNotice(target, Optional.ofNullable(after.forced().get(target))));
        }
        for (ProxyTarget target : Conditions.differing(before.circuits(), after.circuits())) {
            if (before.circuit(target).state() != after.circuit(target).state()) {
                notices.add(new CircuitNotice(target, before.circuit(target), after.circuit(target)));
            }
        }
        for (ProxyTarget target : Conditions.differing(before.drains(), after.drains())) {
            Optional<DrainStatus.State> oldState = before.drain(target).map(DrainStatus::state);
            after.drain(target)
                    .filter(drain -> !oldState.equals(Optional.of(drain.state())))
                    .ifPresent(drain -> notices.add(new DrainNotice(target, drain)));
        }
        return notices;
    }
}
