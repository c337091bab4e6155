// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.model.IpAddress.Family;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Identifies the targets of one group in one address family. */
public record Slice(int group, Family family) {

    /**
     * Returns the indices of the active targets if {@code active} is true, and of the draining targets otherwise. A
     * draining target keeps its UDP flows, but gets no new connections.
     */
    public List<Integer> members(Setup setup, boolean active) {
        List<Integer> table = setup.slots().getOrDefault(this, List.of());
        List<Integer> members = new ArrayList<>();
        Family targetFamily = table.isEmpty() ? family : Family.values()[table.getFirst() % 2];
        for (Role role : Role.values()) {
            int target = Setup.index(role, targetFamily);
            boolean isActive = table.contains(target) || !setup.withheld().containsKey(target);
            if (role.isTarget()
                    && (active ? isActive : !isActive && setup.withheld().get(target))) {
                members.add(target);
            }
        }
        return Stream.concat(members.stream(), active ? table.stream() : Stream.empty())
                .distinct()
                .sorted()
                .toList();
    }
}
