// SPDX-License-Identifier: Apache-2.0
package io.weir.node.problems;

import io.weir.engine.Snapshot;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Reason;
import java.util.Map;
import java.util.Optional;

/** Detects that new connections are refused for lack of source ports. Not thread-safe. */
public final class PortShortage {

    private final DataPathCounts counts;
    private final RecentGrowth refusals = new RecentGrowth();

    public PortShortage(DataPathCounts counts) {
        this.counts = counts;
    }

    public Optional<String> find(Snapshot snapshot, long nowMs) {
        if (snapshot.proxies().stream().noneMatch(status -> status.proxy().translatesSource())) {
            return Optional.empty();
        }
        long count = counts.verdicts().stream()
                .filter(verdict -> verdict.reason().equals(Reason.NO_SOURCE_PORT.text()))
                .mapToLong(DataPathCounts.Verdict::packets)
                .sum();
        return !refusals.update(count, nowMs)
                ? Optional.empty()
                : Optional.of("new connections are refused for lack of source ports" + busiestTarget(snapshot)
                        + ": add an address to :source-addresses; each gives a target " + counts.sourcePortsPerAddress()
                        + " ports");
    }

    private String busiestTarget(Snapshot snapshot) {
        return counts.sourcePorts().entrySet().stream()
                .filter(entry -> snapshot.targets().containsKey(entry.getKey().target()))
                .filter(entry -> entry.getValue() > 0)
                .max(Map.Entry.comparingByValue())
                .map(entry ->
                        " (" + snapshot.targets().get(entry.getKey().target()) + " uses " + entry.getValue() + ")")
                .orElse("");
    }
}
