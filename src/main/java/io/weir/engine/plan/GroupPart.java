package io.weir.engine.plan;

import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.model.Group;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The planned part of one group of a proxy. Reused while the group is the same object at the same listener and nothing changed
 * about its targets. Compared by identity.
 *
 * @param plan the targets' weights with their reasons
 * @param targets the claimed indices of targets, with duplicates
 * @param persistent whether a client's address alone chooses the target
 * @param kind its Maglev tables; none while no listener uses it
 */
record GroupPart(
        Group group, boolean persistent, GroupPlan plan, int[] targets, GroupKind kind, List<TargetStatus> status) {

    /** The {@code :max-connections} of its targets, by their indices. */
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
