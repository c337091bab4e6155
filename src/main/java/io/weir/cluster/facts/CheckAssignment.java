package io.weir.cluster.facts;

import io.weir.model.HealthCheck;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.CheckerSelection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Divides the health checks among nodes that have the same configuration. */
final class CheckAssignment {

    private static final long NOT_SHARED = 0;

    private final NodeId self;
    private final Runnable onReassigned;
    private OptionalInt checkers;
    private Map<ProxyTarget, HealthCheck> checks = Map.of();
    private long fingerprint = NOT_SHARED;

    private final Map<NodeId, Long> peerFingerprints = new TreeMap<>();

    private Map<ProxyTarget, Set<NodeId>> remoteCheckers = Map.of();

    CheckAssignment(NodeId self, OptionalInt checkers, Runnable onReassigned) {
        this.self = self;
        this.checkers = checkers;
        this.onReassigned = onReassigned;
    }

    /** Returns whether {@link #fingerprint} changed. */
    boolean setCheckers(OptionalInt count) {
        checkers = count;
        return updateFingerprint();
    }

    /** Returns whether {@link #fingerprint} changed. */
    boolean setChecks(Map<ProxyTarget, HealthCheck> newChecks) {
        checks = Map.copyOf(newChecks);
        return updateFingerprint();
    }

    private boolean updateFingerprint() {
        long before = fingerprint;
        long combined = checks.entrySet().stream()
                .mapToLong(entry -> fingerprint(entry.getKey(), entry.getValue()))
                .reduce(0, (a, b) -> a ^ b);
        long updated = (combined ^ checks.size()) * 31 + checkers.orElse(0);
        long nonZero = updated == NOT_SHARED ? 1 : updated;
        fingerprint = checkers.isEmpty() || checks.isEmpty() ? NOT_SHARED : nonZero;
        reassign();
        return fingerprint != before;
    }

    /** Returns a hash that is the same on every node. */
    private static long fingerprint(ProxyTarget target, HealthCheck check) {
        byte[] text =
                (target.proxy() + "\n" + target.endpoint() + "\n" + check.identity()).getBytes(StandardCharsets.UTF_8);
        return Buckets.fingerprint(text, text.length);
    }

    /**
     * Returns a hash of the health check configuration. Nodes divide the health checks among themselves only if their
     * hashes are equal.
     */
    long fingerprint() {
        return fingerprint;
    }

    boolean isShared() {
        return fingerprint != NOT_SHARED;
    }

    void peerReported(NodeId peer, long peerFingerprint) {
        if (!Objects.equals(peerFingerprints.put(peer, peerFingerprint), peerFingerprint)) {
            reassign();
        }
    }

    void forget(NodeId peer) {
        peerFingerprints.remove(peer);
        reassign();
    }

    private void reassign() {
        Set<NodeId> nodes = nodesWithSameChecks();
        Map<ProxyTarget, Set<NodeId>> remote = new HashMap<>();
        if (nodes.size() > checkers.orElse(Integer.MAX_VALUE)) {
            for (ProxyTarget target : checks.keySet()) {
                Set<NodeId> chosen = CheckerSelection.checkers(target, nodes, checkers.getAsInt());
                if (!chosen.contains(self)) {
                    remote.put(target, chosen);
                }
            }
        }
        if (!remote.equals(remoteCheckers)) {
            remoteCheckers = Map.copyOf(remote);
            onReassigned.run();
        }
    }

    private Set<NodeId> nodesWithSameChecks() {
        Set<NodeId> nodes = new TreeSet<>(Set.of(self));
        peerFingerprints.forEach((peer, other) -> {
            if (isShared() && other == fingerprint) {
                nodes.add(peer);
            }
        });
        return nodes;
    }

    /** Returns the longest time that this node's health checks can take to notice that a target has recovered. */
    long recoveryMs(ProxyTarget target) {
        HealthCheck check = checks.get(target);
        if (check == null) {
            return 0;
        }
        // Worst case: each check takes its full timeout, rounded up to whole intervals.
        long intervals = Math.ceilDiv(
                check.timeout().toMillis(), Math.max(1, check.interval().toMillis()));
        Duration allChecks = check.interval().multipliedBy(intervals * check.healthyThreshold());
        return allChecks.plus(check.timeout()).toMillis();
    }

    Map<ProxyTarget, Set<NodeId>> remoteCheckers() {
        return remoteCheckers;
    }

    /** Whether the peer runs health checks for the target. Returns true if that is unknown. */
    boolean mayCheck(NodeId peer, ProxyTarget target) {
        Set<NodeId> nodes = nodesWithSameChecks();
        return !checks.containsKey(target)
                || !nodes.contains(peer)
                || nodes.size() <= checkers.orElse(Integer.MAX_VALUE)
                || CheckerSelection.checkers(target, nodes, checkers.getAsInt()).contains(peer);
    }
}
