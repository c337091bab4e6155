package io.weir.cluster.facts;

import io.weir.model.Cluster.Sync;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;

/**
 * Decides which health reports to trust. A peer's check result is trusted only while that peer is alive and still
 * checks the target. An operator's reports are always trusted.
 *
 * <p>In a cluster of mixed versions, expect older nodes to behave differently: they always trust the latest check
 * result, and they notify their peers when failed checks open a circuit breaker.
 */
final class HealthTrust {

    final CheckAssignment assignment;
    private final FactPeers peers;
    private final FactStore store;
    private final LocalDecisions local;
    private final EngineFactListener listener;
    private boolean isHealthShared;

    private final Set<NodeId> peersNotSharingHealth = new TreeSet<>();

    HealthTrust(Sync sync, FactPeers peers, FactStore store, LocalDecisions local, EngineFactListener listener) {
        this.assignment = new CheckAssignment(local.self, sync.checkers(), this::onReassigned);
        this.isHealthShared = sync.health();
        this.peers = peers;
        this.store = store;
        this.local = local;
        this.listener = listener;
    }

    /** Applies the health sharing settings. Returns true if they change how the nodes divide the health checks. */
    boolean configure(Sync sync) {
        isHealthShared = sync.health();
        return assignment.setCheckers(sync.checkers());
    }

    void forget(NodeId peer) {
        peersNotSharingHealth.remove(peer);
        assignment.forget(peer);
    }

    void removePeer(NodeId peer) {
        forget(peer);
        recheckAllUntrusted();
    }

    /** Turns health sharing off. From now on, only this node's own checks and overrides count. */
    void stopSharing() {
        local.clear();
        Map<FactKey, SharedFact> released = store.configuredFacts(key -> key.kind() == Kind.FORCED);
        released.values().removeIf(fact -> fact.node().equals(local.self));
        released.replaceAll((_, fact) -> new SharedFact.Forced(Optional.empty(), fact.at()));
        listener.apply(released);
        listener.recheck(store.configuredFacts(key -> key.kind() == Kind.HEALTH).keySet().stream()
                .map(FactKey::target)
                .collect(Collectors.toSet()));
    }

    void peerReported(NodeId peer, long fingerprint, boolean sharesHealth) {
        assignment.peerReported(peer, fingerprint);
        if (sharesHealth) {
            peersNotSharingHealth.remove(peer);
        } else if (peersNotSharingHealth.add(peer)) {
            recheckAllUntrusted();
        }
    }

    private void onReassigned() {
        listener.setRemoteCheckers(assignment.remoteCheckers());
        recheckAllUntrusted();
    }

    boolean mayShare(Decision decision) {
        return !(decision instanceof Decision.Checked
                && assignment.remoteCheckers().containsKey(decision.target()));
    }

    boolean isTrusted(SharedFact.Health fact, ProxyTarget target) {
        // Always trust an operator's report. Trust a peer's report only while the peer is alive and checks the target,
        // because otherwise the peer would never report a recovery.
        return fact.manual()
                || peers.isUp(fact.node())
                        && !peersNotSharingHealth.contains(fact.node())
                        && assignment.mayCheck(fact.node(), target);
    }

    /**
     * When a peer reports a target as failed, discards this node's earlier "healthy" result for that target. Only a new
     * health check may contradict the peer.
     */
    void onChanged(Map<FactKey, SharedFact> facts) {
        recheckUntrusted(facts);
        local.forgetHealthy(failures(facts, (health, _) -> !health.manual()));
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
            Map<FactKey, SharedFact> facts, BiPredicate<SharedFact.Health, ProxyTarget> filter) {
        Set<ProxyTarget> unhealthy = new TreeSet<>();
        facts.forEach((key, fact) -> {
            if (fact instanceof SharedFact.Health health && !health.healthy() && filter.test(health, key.target())) {
                unhealthy.add(key.target());
            }
        });
        return unhealthy;
    }
}
