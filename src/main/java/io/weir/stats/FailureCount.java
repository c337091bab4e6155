// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** A count of failed connections. {@code target} is empty if they failed before a target was chosen. */
public record FailureCount(String proxy, Optional<Endpoint> target, Failure failure, long connections) {

    public static List<FailureCount> of(DataPathCounts counts, Snapshot snapshot) {
        List<FailureCount> result = new ArrayList<>();
        for (DataPathCounts.Failures count : counts.failures()) {
            String proxy = snapshot.proxyNames().get(count.place().proxy());
            Endpoint target = snapshot.targets().get(count.place().target());
            if (proxy != null && (target != null || count.place().target() == 0)) {
                result.add(new FailureCount(proxy, Optional.ofNullable(target), count.failure(), count.connections()));
            }
        }
        result.sort(Comparator.comparing(FailureCount::proxy)
                .thenComparing(count -> count.target().map(Endpoint::toString).orElse(""))
                .thenComparing(FailureCount::failure));
        return result;
    }
}
