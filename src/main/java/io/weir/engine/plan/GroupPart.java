package io.weir.engine.plan;

import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.model.Group;
import java.util.List;
import java.util.Map;

/**
 * The computed weights and tables of one target group. They are cached until the group, its listener or a target's
 * state changes. Instances are compared by identity.
 *
 * @param persistent whether the target is chosen by the client's address alone
 * @param isUsed whether a listener or route uses the group. An unused group has no Maglev tables
 */
record GroupPart(Group group, boolean persistent, boolean isUsed, GroupKind kind, List<TargetStatus> status) {

    /** Adds each target's connection limit to {@code limits}, which is keyed by target index. */
    void addLimits(Map<Integer, Integer> limits) {
        if (group.options().isEmpty()) {
            return;
        }
        for (TargetStatus target : status) {
            int limit = group.options(target.target()).maxConnections();
            if (target.index() != 0 && limit != 0) {
                limits.merge(target.index(), limit, Math::min);
            }
        }
    }
}
