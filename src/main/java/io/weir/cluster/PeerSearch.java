// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Chooses the addresses at which to look for unreachable peers, and logs a warning if no seed node answers. The seeds
 * and the addresses of former peers are retried indefinitely, in round-robin order.
 */
final class PeerSearch {

    private static final Logger LOG = LoggerFactory.getLogger(PeerSearch.class);

    /**
     * How long to wait for a peer to join. Even a peer with an open port may never join: its process may be frozen, its
     * node name may be taken, or another program may own the port.
     */
    static final Duration JOIN_TIMEOUT = Duration.ofSeconds(30);

    /** Prevents a flood of connection attempts if a hundred peers are dead. */
    private static final int MAX_DIALED_AT_ONCE = 2;

    private static final int MAX_KNOWN_PEERS = 256;

    private final Map<PeerAddress, Long> joiningSince = new ConcurrentHashMap<>();
    private final SequencedSet<PeerAddress> knownPeers = new LinkedHashSet<>();
    private final Set<PeerAddress> forgottenSeeds = new HashSet<>();
    private final PeerAddress self;
    private final Aliases aliases;
    private final IsolationAlarm isolation;
    private SequencedSet<PeerAddress> seeds;
    private int cursor;

    PeerSearch(List<PeerAddress> seeds, PeerAddress self, Aliases aliases, Duration alarmDelay) {
        this.seeds = new LinkedHashSet<>(seeds);
        this.self = self;
        this.aliases = aliases;
        this.isolation = new IsolationAlarm(alarmDelay, System.nanoTime());
    }

    synchronized void seeds(List<PeerAddress> newSeeds) {
        seeds = new LinkedHashSet<>(newSeeds);
        knownPeers.removeAll(seeds);
        forgottenSeeds.retainAll(seeds);
    }

    synchronized List<PeerAddress> seeds() {
        return seeds.stream()
                .filter(address -> !address.equals(self) && !forgottenSeeds.contains(address))
                .toList();
    }

    private synchronized List<PeerAddress> expected() {
        return Stream.concat(seeds().stream(), knownPeers.stream()).toList();
    }

    synchronized void remember(PeerAddress peer) {
        if (!peer.equals(self) && !seeds.contains(peer)) {
            knownPeers.addLast(peer);
            if (knownPeers.size() > MAX_KNOWN_PEERS) {
                knownPeers.removeFirst();
            }
        }
        forgottenSeeds.removeIf(seed -> aliases.lastOwner(seed).equals(peer));
    }

    /**
     * Stops waiting for a missing peer. If its address is a configured seed, that address is still dialed, because a
     * new node may appear there.
     */
    synchronized void forget(PeerAddress peer) {
        Predicate<PeerAddress> isOfPeer = address -> aliases.lastOwner(address).equals(peer);
        knownPeers.removeIf(isOfPeer);
        seeds.stream().filter(isOfPeer).forEach(forgottenSeeds::add);
    }

    List<PeerAddress> next(boolean hasPeers, Links links) {
        boolean hasChanged = isolation.update(!hasPeers && !seeds().isEmpty(), System.nanoTime());
        if (hasChanged && isolation.isRaised()) {
            isolationWarning(links).ifPresent(message -> LOG.warn("cluster: {}", message));
        } else if (hasChanged && hasPeers) {
            LOG.info("cluster: this node is no longer isolated");
        }
        joining(links::isUnavailable, System.nanoTime()); // called only to update joiningSince
        return nextMissing(address -> aliases.resolvesToMember(address, System.nanoTime()));
    }

    synchronized List<PeerAddress> nextMissing(Predicate<PeerAddress> isPresent) {
        List<PeerAddress> missing = new ArrayList<>(seeds);
        missing.addAll(knownPeers);
        missing.removeIf(address -> address.equals(self) || isPresent.test(address));
        List<PeerAddress> next = new ArrayList<>();
        for (int i = 0; i < Math.min(MAX_DIALED_AT_ONCE, missing.size()); i++) {
            next.add(missing.get(Math.floorMod(cursor++, missing.size())));
        }
        return next;
    }

    List<PeerAddress> joining(Predicate<PeerAddress> isUnavailable, long now) {
        List<PeerAddress> candidates = expected().stream()
                .filter(isUnavailable.negate())
                .map(aliases::lastOwner)
                .distinct()
                .filter(address -> !aliases.resolvesToMember(address, now))
                .toList();
        joiningSince.keySet().retainAll(candidates);
        return candidates.stream()
                .filter(address -> now - joiningSince.computeIfAbsent(address, _ -> now) < JOIN_TIMEOUT.toNanos())
                .toList();
    }

    Optional<String> isolationWarning(Links links) {
        String failures = seeds().stream()
                .map(seed -> seed + " (" + links.failure(seed).orElse("no answer") + ")")
                .collect(Collectors.joining(", "));
        return isolation.isRaised() && !failures.isEmpty()
                ? Optional.of("no seed answers: " + failures + "; this node is isolated until one does")
                : Optional.empty();
    }

    /** Signals that this node has no peers. The alarm is delayed, as nodes that start together need time to meet. */
    static final class IsolationAlarm {

        private final long delayNanos;
        private long aloneSince;
        private boolean alone = true;
        private volatile boolean raised;

        IsolationAlarm(Duration delay, long nowNanos) {
            this.delayNanos = delay.toNanos();
            this.aloneSince = nowNanos;
        }

        /** Raises the alarm if this node has been alone too long, or clears it. Returns true on a change. */
        synchronized boolean update(boolean isAlone, long now) {
            if (isAlone && !alone) {
                aloneSince = now;
            }
            alone = isAlone;
            boolean wasRaised = raised;
            raised = alone && now - aloneSince >= delayNanos;
            return raised != wasRaised;
        }

        boolean isRaised() {
            return raised;
        }
    }
}
