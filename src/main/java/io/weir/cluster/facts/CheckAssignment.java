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
 * Divides the health checks among the nodes, if each target is to be checked by only some of them. A node shares the
 * work only with peers that report the same targets, checks and number of checkers. Any other node checks everything
 * itself, and no node relies on it.
 */
final class CheckAssignment {

    private static final long NOT_SHARED = 0;

    private final NodeId self;
    private OptionalInt checkers;
    private Map<ProxyTarget, HealthCheck> checks = Map.of();
    private long fingerprint = NOT_SHARED;

    /** The fingerprint of each live peer's checks, as the peer reported it. */
    private final Map<NodeId, Long> peers = new TreeMap<>();

    private Map<ProxyTarget, Set<NodeId>> elsewhere = Map.of();

    /** @param checkers the number of nodes that check each target; empty means all */
    CheckAssignment(NodeId self, OptionalInt checkers) {
        this.self = self;
        this.checkers = checkers;
    }

    /** Returns whether {@link #fingerprint} has changed and must be sent to the peers. */
    boolean setCheckers(OptionalInt other) {
        checkers = other;
        return updateFingerprint();
    }

    /**
     * Sets the checks of all configured targets, including those that peers run.
     *
     * @return whether {@link #fingerprint} has changed and must be sent to the peers
     */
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

    /** Hashes a check's text form, because hash codes of records and enums differ between processes. */
    private static long fingerprint(ProxyTarget target, HealthCheck check) {
        byte[] text =
                (target.proxy() + "\n" + target.endpoint() + "\n" + check.identity()).getBytes(StandardCharsets.UTF_8);
        return Buckets.fingerprint(text, text.length);
    }

    /** A hash of this node's checks. Only nodes with the same hash divide the checks among themselves. */
    long fingerprint() {
        return fingerprint;
    }

    boolean isShared() {
        return fingerprint != NOT_SHARED;
    }

    /** @return whether the peer's fingerprint has changed */
    boolean peerReported(NodeId peer, long other) {
        return !Long.valueOf(other).equals(peers.put(peer, other));
    }

    /** Forgets a peer that died, or that restarted and will report again. */
    void forget(NodeId peer) {
        peers.remove(peer);
    }

    /** @return whether {@link #elsewhere} has changed */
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

    /** The nodes that divide the checks, this one included. */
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

    /** The target's health check; empty if it has none. */
    Optional<HealthCheck> check(ProxyTarget target) {
        return Optional.ofNullable(checks.get(target));
    }

    /** The targets that only other nodes check, each with the nodes that check it. */
    Map<ProxyTarget, Set<NodeId>> elsewhere() {
        return elsewhere;
    }

    /** Whether a live peer checks a target. If that is unknown, as when the peer does not divide checks, true. */
    boolean mayCheck(NodeId peer, ProxyTarget target) {
        Set<NodeId> nodes = nodes();
        return !checks.containsKey(target)
                || !nodes.contains(peer)
                || nodes.size() <= checkers.orElse(Integer.MAX_VALUE)
                || CheckShare.checkers(target, nodes, checkers.getAsInt()).contains(peer);
    }
}
