// SPDX-License-Identifier: Apache-2.0
package io.weir.sim;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.HealthTrack;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Asserts that a simulated node obeys the cluster's decisions about targets, such as drains. */
final class FactInvariants {

    private final FactNode node;
    private final NodeId id;
    private final World world;
    private final Map<ProxyTarget, SharedFact.Drain> seenDrains = new HashMap<>();
    private final Set<ProxyTarget> failedTargets = new HashSet<>();

    FactInvariants(FactNode node, NodeId id, World world) {
        this.node = node;
        this.id = id;
        this.world = world;
    }

    /** Remembers that the target failed a health check on this node. */
    void recordFailure(ProxyTarget target) {
        failedTargets.add(target);
    }

    void checkNewConnection(ProxyTarget target) {
        require(!isDrained(target), "no new connection goes to a target that is known to be drained", target);
    }

    private boolean isDrained(ProxyTarget target) {
        return node.fact(target, Kind.DRAIN)
                .map(fact -> ((SharedFact.Drain) fact).isDrained())
                .orElse(false);
    }

    void checkConsistency(Set<ProxyTarget> targets) {
        for (ProxyTarget target : targets) {
            for (Kind kind : Kind.values()) {
                node.fact(target, kind).ifPresent(fact -> checkFact(target, fact));
            }
        }
    }

    private void checkFact(ProxyTarget target, SharedFact fact) {
        switch (fact) {
            case SharedFact.Health health -> {
                HealthTrack.Status localStatus = node.engine().checks().status(target);
                boolean isReported = health.manual()
                        || node.engine().checks().awaitingCheck().containsKey(target);
                require(
                        node.isHealthy(target)
                                == (isReported ? health.healthy() : localStatus == HealthTrack.Status.HEALTHY),
                        "health follows the local checks, unless an operator or a peer's new failure overrides it",
                        target,
                        fact,
                        localStatus);
            }
            case SharedFact.Forced forced ->
                require(
                        Optional.ofNullable(node.engine().conditions().forced().get(target))
                                .equals(forced.healthy()),
                        "the local health override matches the shared state",
                        target,
                        fact);
            case SharedFact.Circuit circuit -> {
                require(
                        circuit.open()
                                || node.engine().circuit(target) instanceof Circuit.Closed
                                || failedTargets.contains(target)
                                        && !node.engine()
                                                .conditions()
                                                .circuit(target)
                                                .isHeld(),
                        "a circuit closed in the cluster is closed locally, unless local checks opened it",
                        target,
                        fact,
                        node.engine().circuit(target));
                require(
                        !circuit.open() || !(node.engine().circuit(target) instanceof Circuit.Closed),
                        "a circuit open in the cluster is not closed locally",
                        target,
                        fact);
            }
            case SharedFact.Drain drain -> {
                require(
                        node.engine().conditions().isDrained(target) == drain.isDrained(),
                        "the local drain state matches the shared state",
                        target,
                        fact);
                Optional.ofNullable(seenDrains.put(target, drain))
                        .flatMap(SharedFact.Drain::cancelled)
                        .ifPresent(undrainedAt -> require(
                                drain.cancelled().isPresent()
                                        && drain.cancelled().get().compareTo(undrainedAt) >= 0,
                                "a cancelled drain stays cancelled",
                                target,
                                fact));
            }
        }
    }

    void require(boolean condition, String description, Object... details) {
        if (!condition) {
            throw new AssertionError("at " + world.time() + " ms on " + id + ", it is not true that " + description
                    + ": " + List.of(details) + world.history());
        }
    }
}
