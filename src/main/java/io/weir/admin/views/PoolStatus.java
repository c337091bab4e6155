// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.views;

import io.weir.admin.ManagedNode;
import io.weir.admin.views.TargetViews.ReasonKind;
import io.weir.engine.GroupName;
import io.weir.engine.GroupStatus;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Plural;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.policy.Exclusion;
import io.weir.policy.Weights;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;

/** Explains the effective weights in one target group: either a proxy's default group or a route's group. */
record PoolStatus(Proxy proxy, GroupName name, GroupStatus status, ManagedNode node) {

    static List<PoolStatus> of(ProxyStatus status, ManagedNode node) {
        Proxy proxy = status.proxy();
        List<PoolStatus> pools = new ArrayList<>();
        Iterator<GroupStatus> groups = GroupStatus.of(status).iterator();
        pools.add(new PoolStatus(proxy, new GroupName(proxy.name(), Optional.empty()), groups.next(), node));
        for (SourceRoute route : proxy.sourceRoutes()) {
            GroupName name = new GroupName(proxy.name(), Optional.of(route.source()));
            pools.add(new PoolStatus(proxy, name, groups.next(), node));
        }
        for (SniRoute route : proxy.sniRoutes()) {
            pools.add(new PoolStatus(proxy, GroupName.of(proxy.name(), route), groups.next(), node));
        }
        return pools;
    }

    static String id(TargetStatus target) {
        return target.endpoint().isPresent()
                ? target.endpoint().get().toString()
                : target.target().destination().text();
    }

    ReasonKind kind(Weights.Reason reason) {
        return switch (reason) {
            case Weights.Reason.Configured _ -> isRoundRobin() ? ReasonKind.ROUND_ROBIN : ReasonKind.CONFIGURED;
            case Weights.Reason.FewestConnections _ -> ReasonKind.LEAST_CONNECTIONS;
            case Weights.Reason.Redistributed _ -> ReasonKind.REDISTRIBUTED;
            case Weights.Reason.Excluded excluded ->
                excluded.isLast() ? ReasonKind.NO_TARGET_LEFT : ReasonKind.EXCLUDED;
            case Weights.Reason.AllFailed _ -> ReasonKind.ALL_FAILED;
            case Weights.Reason.HalfOpen _ -> ReasonKind.HALF_OPEN;
            case Weights.Reason.Recovering _ -> ReasonKind.RECOVERING;
        };
    }

    private boolean isRoundRobin() {
        return !proxy.sessionPersistence() && proxy.algorithm(node.settings()) == Algorithm.ROUND_ROBIN;
    }

    /**
     * Explains a target's effective weight, and how much of its connection limit is in use.
     *
     * @param open the connections that count against the limit
     * @param limit the target's connection limit, or 0 if it has none
     */
    String reason(TargetStatus target, int open, int limit) {
        Optional<String> steering = target.endpoint().isPresent()
                ? node.rebalances().steering(name, target.endpoint().get())
                : Optional.empty();
        String reason = steering.isPresent() ? steering.get() : reason(target);
        return limit > 0
                ? reason + "; " + (open >= limit ? "full: " : "") + open + " of " + Plural.of(limit, "connection")
                : reason;
    }

    private String reason(TargetStatus target) {
        String text = target.reason() instanceof Weights.Reason.Configured && isRoundRobin()
                ? "round robin"
                : target.reason().text();
        if (!(target.reason() instanceof Weights.Reason.Excluded excluded)) {
            return status.isBackup(target) ? "backup, serving; " + text : text;
        }
        boolean keepsClients = proxy.option(ProxyOption.STORED_PERSISTENCE).isPresent()
                && !excluded.isLast()
                && List.of(Exclusion.DRAINED, Exclusion.NO_WEIGHT).contains(excluded.exclusion());
        return keepsClients ? text + "; keeps its stored clients" : text;
    }
}
