package io.weir.engine.plan;

import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.model.Group;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The computed weights and tables of one target group. This object is cached until the group, its listener or the state
 * of its targets changes. Instances are compared by identity.
 *
 * @param targets the indices of the targets in the BPF map, possibly with duplicates
 * @param persistent whether the target is chosen by the client's address alone
 * @param kind the group's Maglev tables; empty while no listener uses the group
 */
record GroupPart(Group group, boolean persistent, int[] targets, GroupKind kind, List<TargetStatus> status) {

    /** Returns the {@code :max-connections} limit of each of the group's targets, by target index. */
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
