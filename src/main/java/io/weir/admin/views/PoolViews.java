// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.views;

import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.weir.admin.ManagedNode;
import io.weir.engine.Conditions;
import io.weir.engine.HealthStatus;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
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

/** A summary of all targets, which is much cheaper to write and to read than their health and traffic views. */
public final class PoolViews {

    private PoolViews() {}

    /**
     * The default targets of a proxy, or the targets of one of its routes.
     *
     * @param source the prefix or host name of the source route, or null
     * @param sniHostname the server name of the SNI route, or null
     */
    public record PoolView(
            String proxyName, Optional<String> source, Optional<String> sniHostname, List<PoolTargetView> targets) {}

    /**
     * @param targetId the address and port, or the host name and port while the name is unresolved
     * @param name the target's {@code :name}, or null
     * @param foundIn where a discovered target was found, such as {@code file:web.json}; null for other targets
     * @param status the check result; unknown without checks and before the first result
     * @param forced the operator's override, or null
     * @param active the open connections through this proxy; null while the host name is unresolved
     * @param reason a text that explains the effective weight
     */
    @JsonSerialize(using = PoolTargetView.Serializer.class)
    public record PoolTargetView(
            String targetId,
            Optional<String> name,
            Optional<String> foundIn,
            HealthTrack.Status status,
            Optional<Boolean> forced,
            int originalWeight,
            int effectiveWeight,
            Optional<Long> active,
            String reason) {

        static final class Serializer extends RowSerializer<PoolTargetView> {

            Serializer() {
                super(PoolTargetView.class);
            }

            @Override
            protected Object[] components(PoolTargetView row) {
                return new Object[] {
                    row.targetId,
                    row.name,
                    row.foundIn,
                    row.status,
                    row.forced,
                    row.originalWeight,
                    row.effectiveWeight,
                    row.active,
                    row.reason
                };
            }
        }
    }

    /** Lists the pools of all proxies, in configuration order. */
    public static List<PoolView> of(Snapshot snapshot, ManagedNode node) {
        Map<ProxyTarget, Traffic> traffic = node.stats().trafficByProxy();
        List<PoolStatus> pools = new ArrayList<>();
        for (ProxyStatus proxy : snapshot.proxies()) {
            pools.addAll(PoolStatus.of(proxy, node));
        }
        return MappedList.of(
                pools,
                pool -> new PoolView(
                        pool.name().proxy(),
                        pool.name().route().map(Source::text),
                        pool.name().serverName(),
                        MappedList.of(pool.targets(), target -> view(pool, target, snapshot.conditions(), traffic))));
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
                pool.group().options(target.target()).name(),
                TargetSource.of(target.target().destination()).map(TargetSource::text),
                health == null ? HealthTrack.Status.UNKNOWN : health.status(),
                Optional.ofNullable(forced),
                target.target().weight(),
                target.weight(),
                Optional.ofNullable(active),
                pool.reason(target, limit > 0 ? pool.node().load().open(target.index()) : 0, limit));
    }
}
