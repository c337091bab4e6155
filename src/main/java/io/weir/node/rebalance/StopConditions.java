// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.engine.facts.State;
import io.weir.model.Endpoint;
import io.weir.model.Mode;
import io.weir.model.ProxyOption;
import io.weir.node.rebalance.Rebalancer.NodeParts;
import io.weir.node.rebalance.Rebalancer.NodeRole;
import io.weir.stats.DataPathCounts.Failures;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.Failure;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Compares the node with its state at the start of a rebalance, to find a reason to stop early. */
record StopConditions(NodeParts node, ProxyGroups groups, NodeRole role, Set<Failures> failuresAtStart) {

    StopConditions(NodeParts node, ProxyGroups groups) {
        this(node, groups, node.role().get(), Set.copyOf(node.counts().failures()));
    }

    Optional<String> reason() {
        State state = node.engine().state();
        Optional<ProxyGroups> current = node.engine()
                .snapshot()
                .proxy(groups.proxy().name())
                .map(status -> new ProxyGroups(status, state, node.loads()));
        if (current.isEmpty() || !state.desired().equals(Optional.of(groups.configuration()))) {
            return Optional.of("the configuration has changed");
        }
        // Detect a failed target. Normally it drops out of its group, so hasSameTargets() is false.
        if (!current.get().hasSameTargets(groups)
                // If all targets fail, the group keeps them as a last resort, but with temporary weights.
                || current.get().temporaryWeight().isPresent()) {
            return Optional.of("a target has failed, or was drained, added or removed");
        }
        return node.role().get().equals(role)
                ? newFailure()
                : Optional.of("a VIP has moved, or a node has joined or left");
    }

    /**
     * Returns a reason to stop if the rebalance is sending clients to a broken target. Health checks may be slow or
     * disabled, so this method counts failed connections instead. A silent target may go unnoticed for up to
     * {@code :syn-timeout-sec}.
     */
    private Optional<String> newFailure() {
        Map<Place, Endpoint> preferred = new HashMap<>();
        for (TargetPool pool : groups.pools.values()) {
            pool.members.stream()
                    .filter(member -> pool.preferred.containsKey(member.endpoint))
                    .forEach(member -> preferred.put(new Place(groups.proxyNumber(), member.index), member.endpoint));
        }
        // Limitation: with direct server return, Weir sees no replies, so this check cannot detect failed handshakes.
        return node.counts().failures().stream()
                .filter(count -> preferred.containsKey(count.place()))
                .filter(count -> isCausedByTarget(count.failure()) && !failuresAtStart.contains(count))
                .map(count -> "a new connection to " + preferred.get(count.place()) + " has failed: "
                        + count.failure().meaning())
                .findFirst();
    }

    private boolean isCausedByTarget(Failure failure) {
        return switch (failure) {
            case REFUSED, NO_TARGET, NO_PORT -> true;
            // In DSR, replies bypass Weir, so we cannot tell whether the target answered.
            case UNANSWERED -> groups.proxy().option(ProxyOption.MODE) != Mode.DSR;
            case LIMITED -> groups.settings().control().rateLimits().perTarget().isPresent();
            case INCOMPLETE, DENIED -> false;
        };
    }
}
