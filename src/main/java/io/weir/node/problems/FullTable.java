// SPDX-License-Identifier: Apache-2.0
package io.weir.node.problems;

import io.weir.flow.ReplicationStatus;
import io.weir.model.Outage;
import io.weir.stats.DataPathCounts.Verdict;
import io.weir.stats.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Detects that the flow table has no room for new connections, or for the connections of peers. Not thread-safe. */
public final class FullTable {

    private static final Set<String> REASONS = Set.of(Reason.TABLE_FULL.text(), Reason.NO_ROOM.text());
    private static final String REMEDY = ": raise :max-connections in :settings, and restart this node";

    private final RecentGrowth excessPackets = new RecentGrowth();
    private final RecentGrowth refusedReplicas = new RecentGrowth();

    /** The count of refused replicas at the last time that the table had room. */
    private long refusedWhileRoom;

    public List<Outage> find(List<Verdict> verdicts, ReplicationStatus replication, long nowMs) {
        List<Outage> problems = new ArrayList<>();
        long packets = verdicts.stream()
                .filter(verdict -> REASONS.contains(verdict.reason()))
                .mapToLong(Verdict::packets)
                .sum();
        if (excessPackets.update(packets, nowMs)) {
            problems.add(new Outage(
                    Outage.Kind.TABLE_FULL,
                    "connections",
                    "the flow table has no room for some new connections, so Weir may refuse or evict them" + REMEDY));
        }
        long refused = replication.peers().values().stream()
                .mapToLong(ReplicationStatus.Peer::refused)
                .sum();
        // A refused replica is not requested again until a sixteenth of the table is free, so the counter can stand
        // still.
        if (replication.shadows() < replication.capacity() * 15 / 16) {
            refusedWhileRoom = refused;
        }
        if (refusedReplicas.update(refused, nowMs) || refused > refusedWhileRoom) {
            problems.add(new Outage(
                    Outage.Kind.TABLE_FULL,
                    "replicas",
                    "the flow table has no room for some connections of peers, so a failover can break them" + REMEDY));
        }
        return problems;
    }
}
