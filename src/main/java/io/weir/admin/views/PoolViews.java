// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.views;

import io.weir.admin.ManagedNode;
import io.weir.engine.Conditions;
import io.weir.engine.GroupName;
import io.weir.engine.HealthStatus;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.MappedList;
import io.weir.model.ProxyTarget;
import io.weir.model.SourceRoute.Source;
import io.weir.model.TargetSource;
import io.weir.policy.HealthTrack;
import io.weir.stats.DataPathCounts.Traffic;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A summary of all targets. It is much cheaper to serialize and parse than the full health and traffic views. */
public final class PoolViews {

    private PoolViews() {}

    /** The targets of one source route or SNI route. If no route is named, these are the proxy's default targets. */
    public record PoolView(
            String proxyName, Optional<String> source, Optional<String> sniHostname, List<PoolTargetView> targets) {}

    /**
     * A summary of {@link TargetViews.TargetHealthView}.
     *
     * @param foundIn where a discovered target was found, such as {@code file:web.json}; null for other targets
     * @param active the open connections through this proxy; null while the host name is unresolved
     */
    public record PoolTargetView(
            String targetId,
            Optional<String> name,
            Optional<String> foundIn,
            HealthTrack.Status status,
            Optional<Boolean> forced,
            int originalWeight,
            int effectiveWeight,
            Optional<Long> active,
            String reason)
            implements RowSerializer.Row {

        @Override
        public Object[] components() {
            return new Object[] {
                targetId, name, foundIn, status, forced, originalWeight, effectiveWeight, active, reason
            };
        }
    }

    public static List<PoolView> of(Snapshot snapshot, ManagedNode node) {
        Map<ProxyTarget, Traffic> traffic = node.stats().trafficByProxy();
        List<PoolStatus> pools = new ArrayList<>();
        snapshot.proxies().forEach(proxy -> pools.addAll(PoolStatus.of(proxy, node)));
        return MappedList.of(pools, pool -> {
            GroupName name = pool.name();
            var targets = MappedList.of(
                    pool.status().targets(), target -> view(pool, target, snapshot.conditions(), traffic));
            return new PoolView(name.proxy(), name.route().map(Source::text), name.serverName(), targets);
        });
    }

    private static PoolTargetView view(
            PoolStatus pool, TargetStatus target, Conditions conditions, Map<ProxyTarget, Traffic> traffic) {
        HealthStatus health = null;
        Boolean forced = null;
        Long active = null;
        if (target.endpoint().isPresent()) {
            ProxyTarget key =
                    new ProxyTarget(pool.name().proxy(), target.endpoint().get());
            health = conditions.health().get(key);
            forced = conditions.forced().get(key);
            active = traffic.getOrDefault(key, Traffic.NONE).active();
        }
        int limit = pool.node().load().limit(target.index());
        return new PoolTargetView(
                PoolStatus.id(target),
                pool.status().group().options(target.target()).name(),
                TargetSource.of(target.target().destination()).map(TargetSource::text),
                health == null ? HealthTrack.Status.UNKNOWN : health.status(),
                Optional.ofNullable(forced),
                target.target().weight(),
                target.weight(),
                Optional.ofNullable(active),
                pool.reason(target, limit > 0 ? pool.node().load().open(target.index()) : 0, limit));
    }
}
