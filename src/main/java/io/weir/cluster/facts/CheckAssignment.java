package io.weir.cluster.facts;

import io.weir.model.HealthCheck;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.CheckShare;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Divides the health checks among the nodes, if the configuration limits how many nodes check each target. Only nodes
 * with the same targets, checks and limit divide the work among themselves. A node whose configuration differs runs all
 * of its checks itself.
 */
final class CheckAssignment {

    private static final long NOT_SHARED = 0;

    private final NodeId self;
    private final Runnable onReassigned;
    private OptionalInt checkers;
    private Map<ProxyTarget, HealthCheck> checks = Map.of();
    private long fingerprint = NOT_SHARED;

    /** The hash of each live peer's health check configuration, as reported by that peer. */
    private final Map<NodeId, Long> peers = new TreeMap<>();

    private Map<ProxyTarget, Set<NodeId>> elsewhere = Map.of();

    /**
     * @param checkers the number of nodes that check each target; empty means all
     * @param onReassigned called when the result of {@link #elsewhere} has changed
     */
    CheckAssignment(NodeId self, OptionalInt checkers, Runnable onReassigned) {
        this.self = self;
        this.checkers = checkers;
        this.onReassigned = onReassigned;
    }

    /** Sets how many nodes check each target. Returns whether the configuration hash ({@link #fingerprint}) changed. */
    boolean setCheckers(OptionalInt count) {
        checkers = count;
        return updateFingerprint();
    }

    /** Sets the health checks of all targets. Returns whether the configuration hash ({@link #fingerprint}) changed. */
    boolean setChecks(Map<ProxyTarget, HealthCheck> all) {
        checks = Map.copyOf(all);
        return updateFingerprint();
    }

    private boolean updateFingerprint() {
        long before = fingerprint;
        long all = checks.entrySet().stream()
                .mapToLong(entry -> fingerprint(entry.getKey(), entry.getValue()))
                .reduce(0, (one, other) -> one ^ other);
        long updated = (all ^ checks.size()) * 31 + checkers.orElse(0);
        long nonZero = updated == NOT_SHARED ? 1 : updated;
        fingerprint = checkers.isEmpty() || checks.isEmpty() ? NOT_SHARED : nonZero;
        reassign();
        return fingerprint != before;
    }

    /** Hashes a target and its health check as text, because {@code hashCode()} differs between processes. */
    private static long fingerprint(ProxyTarget target, HealthCheck check) {
        byte[] text =
                (target.proxy() + "\n" + target.endpoint() + "\n" + check.identity()).getBytes(StandardCharsets.UTF_8);
        return Buckets.fingerprint(text, text.length);
    }

    /** Returns a hash of the health check configuration. Nodes split the checks only if their hashes are equal. */
    long fingerprint() {
        return fingerprint;
    }

    boolean isShared() {
        return fingerprint != NOT_SHARED;
    }

    void peerReported(NodeId peer, long peerFingerprint) {
        if (!Objects.equals(peers.put(peer, peerFingerprint), peerFingerprint)) {
            reassign();
        }
    }

    void forget(NodeId peer) {
        peers.remove(peer);
        reassign();
    }

    private void reassign() {
        Set<NodeId> nodes = nodes();
        Map<ProxyTarget, Set<NodeId>> others = new HashMap<>();
        if (nodes.size() > checkers.orElse(Integer.MAX_VALUE)) {
            for (ProxyTarget target : checks.keySet()) {
                Set<NodeId> chosen = CheckShare.checkers(target, nodes, checkers.getAsInt());
                if (!chosen.contains(self)) {
                    others.put(target, chosen);
                }
            }
        }
        if (!others.equals(elsewhere)) {
            elsewhere = Map.copyOf(others);
            onReassigned.run();
        }
    }

    /** Returns this node and the peers with which it divides the health checks. */
    private Set<NodeId> nodes() {
        Set<NodeId> nodes = new TreeSet<>(Set.of(self));
        peers.forEach((peer, other) -> {
            if (isShared() && other == fingerprint) {
                nodes.add(peer);
            }
        });
        return nodes;
    }

    /** Returns how much later than a peer this node may see a target recover, as nodes check at different moments. */
    long recoveryMs(ProxyTarget target) {
        HealthCheck check = checks.get(target);
        if (check == null) {
            return 0;
        }
        // A slow check delays the next one, by at most the timeout rounded up to whole intervals.
        long intervals = Math.ceilDiv(
                check.timeout().toMillis(), Math.max(1, check.interval().toMillis()));
        Duration allChecks = check.interval().multipliedBy(intervals * check.healthyThreshold());
        return allChecks.plus(check.timeout()).toMillis();
    }

    /** Maps each target that this node does not check to the peers that do check it. */
    Map<ProxyTarget, Set<NodeId>> elsewhere() {
        return elsewhere;
    }

    /** Whether a live peer runs health checks on a target. Also returns true if this node cannot tell. */
    boolean mayCheck(NodeId peer, ProxyTarget target) {
        Set<NodeId> nodes = nodes();
        return !checks.containsKey(target)
                || !nodes.contains(peer)
                || nodes.size() <= checkers.orElse(Integer.MAX_VALUE)
                || CheckShare.checkers(target, nodes, checkers.getAsInt()).contains(peer);
    }
}
