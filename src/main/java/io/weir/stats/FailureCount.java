// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.Endpoint;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The number of failed connections for one proxy, target and kind of failure.
 *
 * @param target the target; empty if the connections failed before a target was chosen
 */
public record FailureCount(String proxy, Optional<Endpoint> target, Failure failure, long connections) {

    /** The counts for the proxies and targets that still exist, sorted. */
    public static List<FailureCount> of(
            DataPathCounts counts, Map<Integer, String> proxies, Map<Integer, Endpoint> targets) {
        return counts.failures().stream()
                .filter(one -> proxies.containsKey(one.place().proxy())
                        && (one.place().target() == 0
                                || targets.containsKey(one.place().target())))
                .map(one -> new FailureCount(
                        proxies.getOrDefault(one.place().proxy(), ""),
                        Optional.ofNullable(targets.get(one.place().target())),
                        one.failure(),
                        one.connections()))
                .sorted(Comparator.comparing(FailureCount::proxy)
                        .thenComparing(
                                count -> count.target().map(Endpoint::toString).orElse(""))
                        .thenComparing(FailureCount::failure))
                .toList();
    }
}
