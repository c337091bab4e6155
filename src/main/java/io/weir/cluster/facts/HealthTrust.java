package io.weir.cluster.facts;

import io.weir.model.HealthCheck;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;

/**
 * Decides which targets this node checks, and which health facts of peers it leaves standing. An "unhealthy" fact stands as long
 * as its author is alive and checks the target, because only then can the author withdraw it. Afterwards a node that finds the
 * target healthy replaces it. Facts set by an operator always stand.
 */
final class HealthTrust {

    private final CheckAssignment assignment;
    private boolean isHealthShared;
    private final FactPeers peers;
    private final FactStore store;
    private final LocalDecisions local;
    private final FactListener listener;

    /** Peers that do not share health. Their earlier health facts do not hold any more. */
    private final Set<NodeId> notSharing = new TreeSet<>();

    HealthTrust(
            CheckAssignment assignment,
            boolean isHealthShared,
            FactPeers peers,
            FactStore store,
            LocalDecisions local,
            FactListener listener) {
        this.assignment = assignment;
        this.isHealthShared = isHealthShared;
        this.peers = peers;
        this.store = store;
        this.local = local;
        this.listener = listener;
    }

    /** @return whether {@link #fingerprint} has changed, which peers must learn */
    boolean setChecks(Map<ProxyTarget, HealthCheck> checks) {
        boolean changed = assignment.setChecks(checks);
        reassign();
        return changed;
    }

    /** @return whether {@link #fingerprint} has changed, which peers must learn */
    boolean setCheckers(OptionalInt checkers) {
        boolean changed = assignment.setCheckers(checkers);
        reassign();
        return changed;
    }

    long fingerprint() {
        return assignment.fingerprint();
    }

    boolean isShared() {
        return assignment.isShared();
    }

    /** Sets whether this node shares health. */
    void share(boolean health) {
        isHealthShared = health;
    }

    /** A peer is up, possibly after a restart. It has not yet reported what it checks. */
    void forget(NodeId peer) {
        notSharing.remove(peer);
        assignment.forget(peer);
        reassign();
    }

    void gone(NodeId peer) {
        forget(peer);
        recheckAllUntrusted();
    }

    /** Health is no longer shared: releases the overrides of peers, and has all reported targets checked again. */
    void stopSharing(NodeId self) {
        local.clear();
        Map<FactKey, SharedFact> released = store.configuredFacts(key -> key.kind() == Kind.FORCED);
        released.values().removeIf(fact -> fact.node().equals(self));
        released.replaceAll((_, fact) -> new SharedFact.Forced(Optional.empty(), fact.at()));
        listener.learned(released);
        listener.recheck(store.configuredFacts(key -> key.kind() == Kind.HEALTH).keySet().stream()
                .map(FactKey::target)
                .collect(Collectors.toSet()));
    }

    /** @param sharesHealth whether the peer shares health */
    void peerReported(NodeId peer, long fingerprint, boolean sharesHealth) {
        if (assignment.peerReported(peer, fingerprint)) {
            reassign();
        }
        if (sharesHealth) {
            notSharing.remove(peer);
        } else if (notSharing.add(peer)) {
            recheckAllUntrusted();
        }
    }

    private void reassign() {
        if (assignment.reassign()) {
            listener.checkedElsewhere(assignment.elsewhere());
            recheckAllUntrusted();
        }
    }

    /** Whether a decision may become a fact. The results for targets that are the share of other nodes stay here. */
    boolean mayShare(Decision decision) {
        return !(decision instanceof Decision.Checked && assignment.elsewhere().containsKey(decision.target()));
    }

    /** How much later than a peer this node may see a target recover, because their checks are not in step. */
    long recoveryMs(ProxyTarget target) {
        return assignment
                .check(target)
                .map(check -> check.interval()
                        // Checks never overlap, so a slow check can take several intervals.
                        .multipliedBy(Math.ceilDiv(
                                check.timeout().toMillis(),
                                Math.max(1, check.interval().toMillis())))
                        .multipliedBy(check.healthyThreshold())
                        .plus(check.timeout())
                        .toMillis())
                .orElse(0L);
    }

    /** Whether a health fact holds against other check results, unless the other node has seen the target change. */
    boolean isTrusted(SharedFact.Health said, ProxyTarget target) {
        return said.byHand()
                || peers.isUp(said.node())
                        && !notSharing.contains(said.node())
                        && assignment.mayCheck(said.node(), target);
    }

    /** Takes health facts that have changed. The engine has each reported failure checked, which makes this node's result old. */
    void changed(Map<FactKey, SharedFact> facts) {
        recheckUntrusted(facts);
        local.forgetHealthy(failures(facts, (health, _) -> !health.byHand()));
    }

    private void recheckAllUntrusted() {
        recheckUntrusted(store.configuredFacts(key -> key.kind() == Kind.HEALTH));
    }

    private void recheckUntrusted(Map<FactKey, SharedFact> facts) {
        if (!isHealthShared) {
            return;
        }
        Set<ProxyTarget> targets = local.forgetHealthy(failures(facts, (health, target) -> !isTrusted(health, target)));
        if (!targets.isEmpty()) {
            listener.recheck(targets);
        }
    }

    private static Set<ProxyTarget> failures(
            Map<FactKey, SharedFact> facts, BiPredicate<SharedFact.Health, ProxyTarget> which) {
        Set<ProxyTarget> unhealthy = new TreeSet<>();
        facts.forEach((key, fact) -> {
            if (fact instanceof SharedFact.Health health && !health.healthy() && which.test(health, key.target())) {
                unhealthy.add(key.target());
            }
        });
        return unhealthy;
    }
}
