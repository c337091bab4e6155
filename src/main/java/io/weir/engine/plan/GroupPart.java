package io.weir.engine.plan;

import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.model.Group;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The plan for one group of a proxy. It is reused while the group is the same object at the same listener and its
 * targets are unchanged. Compared by identity.
 *
 * @param plan the targets' weights, with their reasons
 * @param targets the claimed target indices, with duplicates
 * @param persistent whether the client's address alone chooses the target
 * @param kind the group's Maglev tables; empty slices while no listener uses the group
 */
record GroupPart(
        Group group, boolean persistent, GroupPlan plan, int[] targets, GroupKind kind, List<TargetStatus> status) {

    /** The {@code :max-connections} of the group's targets, by index. */
    Map<Integer, Integer> limits() {
        if (group.options().isEmpty()) {
            return Map.of();
        }
        return status.stream()
                .filter(target ->
                        target.index() != 0 && group.options(target.target()).maxConnections() != 0)
                .collect(Collectors.toMap(
                        TargetStatus::index,
                        target -> group.options(target.target()).maxConnections(),
                        Math::min));
    }
}
