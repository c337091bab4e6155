package io.weir.engine;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.VipRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;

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

    /**
     * keepalived reported a new role of a VRRP instance on this node.
     *
     * @param why the previous role as text, such as "was backup"; empty if that role was unknown
     */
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

    /** Creates a notice for each change of a target's health, override, circuit or drain between two snapshots. */
    static List<Notice> between(Conditions before, Conditions after) {
        if (before == after) {
            return List.of();
        }
        List<Notice> notices = new ArrayList<>();
        differences(before.health(), after.health(), (target, health) -> {
            if (health.isPresent()) {
                notices.add(new HealthNotice(
                        target, health.get().status(), health.get().text()));
            }
        });
        differences(
                before.forced(), after.forced(), (target, healthy) -> notices.add(new ForcedNotice(target, healthy)));
        differences(before.circuits(), after.circuits(), (target, circuit) -> {
            CircuitStatus from = CircuitStatus.of(before.circuits().get(target));
            CircuitStatus to = CircuitStatus.of(after.circuits().get(target));
            if (!from.state().equals(to.state())) {
                notices.add(new CircuitNotice(target, from, to));
            }
        });
        differences(before.drains(), after.drains(), (target, drain) -> {
            boolean isSameState = drain.isPresent()
                    && before.drains().containsKey(target)
                    && before.drains().get(target).getClass() == drain.get().getClass();
            if (drain.isPresent() && !isSameState) {
                notices.add(new DrainNotice(target, DrainStatus.of(target, drain.get())));
            }
        });
        return notices;
    }

    private static <V> void differences(
            Map<ProxyTarget, V> before, Map<ProxyTarget, V> after, BiConsumer<ProxyTarget, Optional<V>> consumer) {
        Conditions.differing(before, after)
                .forEach(target -> consumer.accept(target, Optional.ofNullable(after.get(target))));
    }
}
