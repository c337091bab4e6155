// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.render;

import com.fasterxml.jackson.core.JsonParser;
import io.weir.admin.routes.TrafficRoutes.FailureView;
import io.weir.admin.routes.TrafficRoutes.TargetTrafficView;
import io.weir.admin.routes.TrafficRoutes.VolumeView;
import io.weir.cli.ViewReader;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The response of {@code GET traffic}, indexed by proxy and target.
 *
 * @param nanos when the counters were read, by {@link System#nanoTime}
 * @param failures the counts of failed connections; empty if the node's version is too old to send them
 */
public record TrafficCounters(long nanos, List<FailureView> failures, Map<TargetRow.Key, Counters> targets) {

    public static final TrafficCounters NONE = new TrafficCounters(0, List.of(), Map.of());

    /** The part of the response that commands print. */
    record Response(List<TargetTrafficView> targets, List<FailureView> failures) {}

    /** A target's running totals: opened connections, traffic volume and failed connections. */
    record Counters(long opened, VolumeView volume, long failed) {
        static final Counters ZERO = new Counters(0, new VolumeView(0, 0, 0, 0, 0, 0), 0);
    }

    TrafficCounters(long nanos, Response response) {
        this(nanos, response.failures(), HashMap.newHashMap(response.targets().size()));
        for (TargetTrafficView row : response.targets()) {
            targets.put(
                    new TargetRow.Key(row.proxyName(), row.targetId()), new Counters(row.opened(), row.volume(), 0));
        }
        for (FailureView row : failures) {
            targets.computeIfPresent(
                    new TargetRow.Key(row.proxyName(), row.targetId().orElse("")),
                    (_, sum) -> new Counters(sum.opened(), sum.volume(), sum.failed() + row.connections()));
        }
    }

    public static TrafficCounters parse(JsonParser parser) throws IOException {
        return new TrafficCounters(System.nanoTime(), ViewReader.parse(parser, Response.class));
    }

    /** Empty if the target has no counters, for example because its host name is unresolved. */
    Optional<Counters> of(TargetRow.Key target) {
        return Optional.ofNullable(targets.get(target));
    }

    Counters orZero(TargetRow.Key target) {
        return targets.getOrDefault(target, Counters.ZERO);
    }

    Map<String, Long> failedWithoutTarget() {
        return failures.stream()
                .filter(row -> row.targetId().isEmpty())
                .collect(Collectors.toMap(FailureView::proxyName, FailureView::connections, Long::sum));
    }
}
