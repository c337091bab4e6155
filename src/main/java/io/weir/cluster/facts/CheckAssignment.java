package io.weir.cluster.facts;

import io.weir.model.HealthCheck;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.CheckShare;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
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
    private OptionalInt checkers;
    private Map<ProxyTarget, HealthCheck> checks = Map.of();
    private long fingerprint = NOT_SHARED;

    /** The hash of each live peer's health check configuration, as reported by that peer. */
    private final Map<NodeId, Long> peers = new TreeMap<>();

    private Map<ProxyTarget, Set<NodeId>> elsewhere = Map.of();

    /** @param checkers the number of nodes that check each target; empty means all */
    CheckAssignment(NodeId self, OptionalInt checkers) {
        this.self = self;
        this.checkers = checkers;
    }

    /** Sets how many nodes check each target. Returns whether the configuration hash ({@link #fingerprint}) changed. */
    boolean setCheckers(OptionalInt other) {
        checkers = other;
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
        fingerprint = checkers.isEmpty() || checks.isEmpty() ? NOT_SHARED : updated == NOT_SHARED ? 1 : updated;
        return fingerprint != before;
    }

    /**
     * Hashes a target and its health check as text. {@code hashCode()} is unsuitable, because its result differs
     * between processes.
     */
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

    /** Records the hash of a peer's health check configuration, and returns whether that hash has changed. */
    boolean peerReported(NodeId peer, long other) {
        return !Long.valueOf(other).equals(peers.put(peer, other));
    }

    void forget(NodeId peer) {
        peers.remove(peer);
    }

    /** Recomputes which nodes check each target. Returns whether the checks delegated to peers have changed. */
    boolean reassign() {
        Map<ProxyTarget, Set<NodeId>> before = elsewhere;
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
        elsewhere = Map.copyOf(others);
        return !elsewhere.equals(before);
    }

    /** Returns this node and the peers with which it divides the health checks. */
    private Set<NodeId> nodes() {
        Set<NodeId> nodes = new TreeSet<>();
        nodes.add(self);
        peers.forEach((peer, other) -> {
            if (isShared() && other == fingerprint) {
                nodes.add(peer);
            }
        });
        return nodes;
    }

    Optional<HealthCheck> check(ProxyTarget target) {
        return Optional.ofNullable(checks.get(target));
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
