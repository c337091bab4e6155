package io.weir.engine.plan;

import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.model.Group;
import java.util.List;
import java.util.Map;

/**
 * The cached weights and tables of one target group. An unchanged group keeps its instance, so compare instances with
 * {@code ==}.
 *
 * @param persistent whether the client's address alone selects the target
 * @param isUsed whether any listener or route uses the group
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
