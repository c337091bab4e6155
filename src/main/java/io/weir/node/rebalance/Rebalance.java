// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.admin.Rebalances.RebalanceStatus;
import io.weir.admin.Rebalances.RebalanceTargetView;
import io.weir.admin.Rebalances.RebalanceView;
import io.weir.admin.Rebalances.RunningRebalance;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Flow;
import io.weir.model.Plural;
import io.weir.node.rebalance.Rebalancer.NodeParts;
import io.weir.node.rebalance.TargetPool.Member;
import io.weir.policy.Imbalance;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Evens out a proxy's connections across its targets. It resets connections to overloaded targets, and temporarily
 * changes the weights so that the clients reconnect elsewhere.
 */
final class Rebalance implements RunningRebalance {

    private static final Logger LOG = LoggerFactory.getLogger(Rebalance.class);

    /** How long the temporary weights stay after the last connection reset, so that clients can reconnect. */
    private static final Duration RECONNECT_TIMEOUT = Duration.ofSeconds(30);

    final ProxySteering steering;

    private final NodeParts node;
    private final ProxyGroups groups;
    private final String name;
    private final int rate;
    private final Runnable onEnd;
    private final StopConditions stopConditions;
    private final long handoversAtStart;
    private final List<String> notes;

    /** The pools that were unbalanced when this rebalance began. */
    private final List<TargetPool> unbalanced;

    /** The targets of all unbalanced pools. Each array of per-target counts has the same order as this list. */
    private final List<Member> members;

    private Optional<RebalanceView> result = Optional.empty();
    private OptionalLong lastStepMs = OptionalLong.empty();
    private long lastResetMs;

    /** The token bucket of the rate limit: how many connections may be reset now. */
    private double tokens;

    Rebalance(NodeParts node, ProxyGroups groups, List<String> notes, int rate, int maxResets, Runnable onEnd) {
        this.node = node;
        this.groups = groups;
        this.name = groups.proxy().name();
        this.notes = notes;
        this.rate = rate;
        this.onEnd = onEnd;
        this.stopConditions = new StopConditions(node, groups);
        this.handoversAtStart = node.handovers().getAsLong();
        groups.count(node.flows());
        this.unbalanced = groups.pools.values().stream()
                .filter(pool -> !pool.isBalanced())
                .toList();
        this.members =
                unbalanced.stream().flatMap(pool -> pool.members.stream()).toList();
        this.steering =
                new ProxySteering(node.engine(), name, unbalanced, groups.algorithm() == Algorithm.LEAST_CONNECTIONS);
        unbalanced.forEach(pool -> pool.openAtStart = pool.open());
        int[] planned = Imbalance.capTotal(
                unbalanced.stream().flatMapToInt(TargetPool::surplus).toArray(), maxResets);
        for (int i = 0; i < planned.length; i++) {
            members.get(i).planned = planned[i];
        }
    }

    RebalanceView plan() {
        return unbalanced.isEmpty()
                ? summary(RebalanceStatus.BALANCED, "nothing to reset: the connections are balanced")
                : summary(RebalanceStatus.PLANNED, "would reset up to " + Plural.of(planned(), "connection"));
    }

    @Override
    public synchronized RebalanceView step(long nowMs) {
        if (result.isPresent()) {
            return result.get();
        }
        if (lastStepMs.isEmpty()) {
            String limit = Plural.of(planned(), "connection");
            LOG.info("rebalance of {}: resetting up to {}, {} per second", name, limit, rate);
            lastResetMs = nowMs;
        }
        tokens = Math.min(rate, tokens + rate * (nowMs - lastStepMs.orElse(nowMs)) / 1000.0);
        lastStepMs = OptionalLong.of(nowMs);
        groups.count(node.flows());
        Optional<String> problem = stopConditions.reason();
        if (problem.isPresent()) {
            return stop(problem.get());
        }
        int[] surplus = unbalanced.stream().flatMapToInt(TargetPool::resettable).toArray();
        int remaining = IntStream.of(surplus).sum();
        if ((remaining == 0 && unbalanced.stream().allMatch(TargetPool::isSettled))
                || nowMs - lastResetMs > RECONNECT_TIMEOUT.toMillis()) {
            return finish();
        }
        Optional<String> error = steering.update();
        if (error.isPresent()) {
            return stop("new connections cannot be steered: " + error.get());
        }
        // The number of excess connections is an estimate. Reset at most half of them, and count again in the next
        // step.
        List<String> clients =
                resetLongestIdle(Imbalance.capTotal(surplus, Math.min((int) tokens, Math.ceilDiv(remaining, 2))));
        if (!clients.isEmpty()) {
            tokens -= clients.size();
            lastResetMs = nowMs;
        }
        String message = remaining > 0 ? progress() : "waiting for the clients to reconnect";
        return new RebalanceView(
                name, RebalanceStatus.RUNNING, message, planned(), resetCount(), List.of(), List.of(), clients);
    }

    /** For each target i, resets {@code counts[i]} connections, longest idle first. Returns the affected clients. */
    private List<String> resetLongestIdle(int[] counts) {
        Map<Member, Integer> limits = new HashMap<>();
        IntStream.range(0, counts.length)
                .filter(i -> counts[i] > 0)
                .forEach(i -> limits.put(members.get(i), counts[i]));
        if (limits.isEmpty()) {
            return List.of();
        }
        var selected = groups.longestIdle(node.flows(), limits);
        List<Flow> flows =
                selected.values().stream().flatMap(Collection::stream).toList();
        node.flows().end(flows);
        selected.forEach((member, ended) -> member.reset += ended.size());
        return flows.stream().map(flow -> flow.client().toString()).toList();
    }

    private RebalanceView finish() {
        // Without notifications from keepalived, the node's role does not show a failover. A pool that has lost all its
        // connections to the new master would count as balanced.
        boolean hasLostMost = unbalanced.stream().anyMatch(pool -> 2 * pool.open() < pool.openAtStart);
        if (hasLostMost && node.handovers().getAsLong() != handoversAtStart) {
            return stop("connections have moved to another node; run the command on that node");
        }
        if (unbalanced.stream().allMatch(TargetPool::isBalanced)) {
            return end(RebalanceStatus.BALANCED, "the connections are balanced");
        }
        int missing = unbalanced.stream().mapToInt(TargetPool::missingClients).sum();
        String cause = missing > 0
                ? Plural.of(missing, "client") + " did not reconnect to this node in time"
                : "more resets are needed than planned; run the command again";
        return end(RebalanceStatus.INCOMPLETE, "the connections are still unbalanced: " + cause);
    }

    @Override
    public synchronized RebalanceView stop(String reason) {
        return result.orElseGet(() -> end(RebalanceStatus.STOPPED, "stopped, because " + reason));
    }

    private RebalanceView end(RebalanceStatus status, String outcome) {
        Optional<String> error = steering.remove();
        String message = progress() + "; " + outcome
                + error.map(reason -> "; new connections may still be steered: " + reason)
                        .orElse("");
        result = Optional.of(summary(error.isPresent() ? RebalanceStatus.STOPPED : status, message));
        onEnd.run();
        if (error.isPresent()) {
            LOG.warn("rebalance of {}: {}", name, message);
        } else {
            LOG.info("rebalance of {}: {}", name, message);
        }
        return result.get();
    }

    private RebalanceView summary(RebalanceStatus status, String message) {
        List<RebalanceTargetView> targets =
                groups.pools.values().stream().flatMap(TargetPool::views).toList();
        return new RebalanceView(name, status, message, planned(), resetCount(), targets, notes, List.of());
    }

    private String progress() {
        return "reset " + resetCount() + " of " + Plural.of(planned(), "connection");
    }

    private int planned() {
        return members.stream().mapToInt(member -> member.planned).sum();
    }

    private int resetCount() {
        return members.stream().mapToInt(member -> member.reset).sum();
    }
}
