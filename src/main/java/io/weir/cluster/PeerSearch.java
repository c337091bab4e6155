// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Chooses the addresses at which to look for unreachable peers, and logs a warning if no seed node answers. */
final class PeerSearch {

    private static final Logger LOG = LoggerFactory.getLogger(PeerSearch.class);

    /**
     * How long to wait for an expected peer to join. An open port does not prove that a peer will join: the port may
     * belong to a stopped process, to another program, or to a node whose name is already in use.
     */
    static final Duration JOIN_TIMEOUT = Duration.ofSeconds(30);

    private final Map<PeerAddress, Long> joiningSince = new ConcurrentHashMap<>();
    private final MissingPeers missing;
    private final Aliases aliases;
    private final IsolationAlarm isolation;

    PeerSearch(List<PeerAddress> seeds, PeerAddress self, Aliases aliases, Duration alarmDelay) {
        this.missing = new MissingPeers(seeds, self);
        this.aliases = aliases;
        this.isolation = new IsolationAlarm(alarmDelay, System.nanoTime());
    }

    void seeds(List<PeerAddress> seeds) {
        missing.seeds(seeds);
    }

    void met(PeerAddress peer) {
        missing.met(peer);
        missing.expect(address -> aliases.lastOwner(address).equals(peer));
    }

    void forget(PeerAddress peer) {
        missing.forget(address -> aliases.lastOwner(address).equals(peer));
    }

    List<PeerAddress> next(boolean hasPeers, Links links) {
        boolean hasChanged = isolation.update(!hasPeers && !missing.seeds().isEmpty(), System.nanoTime());
        if (hasChanged && isolation.isRaised()) {
            alone(links).ifPresent(message -> LOG.warn("cluster: {}", message));
        } else if (hasChanged && hasPeers) {
            LOG.info("cluster: this node is not alone any more");
        }
        joining(links::isUnavailable, System.nanoTime()); // called for its side effect: it updates the join timers
        return missing.next(address -> aliases.leadsToMember(address, System.nanoTime()));
    }

    List<PeerAddress> joining(Predicate<PeerAddress> isUnavailable, long now) {
        List<PeerAddress> candidates = missing.expected().stream()
                .filter(isUnavailable.negate())
                .map(aliases::lastOwner)
                .distinct()
                .filter(address -> !aliases.leadsToMember(address, now))
                .toList();
        joiningSince.keySet().retainAll(candidates);
        return candidates.stream()
                .filter(address -> now - joiningSince.computeIfAbsent(address, _ -> now) < JOIN_TIMEOUT.toNanos())
                .toList();
    }

    Optional<String> alone(Links links) {
        String seeds = missing.seeds().stream()
                .map(seed -> seed + " (" + links.failure(seed).orElse("no answer") + ")")
                .collect(Collectors.joining(", "));
        return isolation.isRaised() && !seeds.isEmpty()
                ? Optional.of("no seed answers: " + seeds + "; this node is alone until one does")
                : Optional.empty();
    }

    /** Signals that this node has no peers. The alarm is delayed, as nodes that start together need time to meet. */
    static final class IsolationAlarm {

        private final long delayNanos;
        private long since;
        private boolean alone = true;
        private volatile boolean raised;

        IsolationAlarm(Duration delay, long nowNanos) {
            this.delayNanos = delay.toNanos();
            this.since = nowNanos;
        }

        /** Returns whether {@link #isRaised} has changed. */
        synchronized boolean update(boolean isAlone, long now) {
            if (isAlone && !alone) {
                since = now;
            }
            alone = isAlone;
            boolean wasRaised = raised;
            raised = alone && now - since >= delayNanos;
            return raised != wasRaised;
        }

        boolean isRaised() {
            return raised;
        }
    }
}
