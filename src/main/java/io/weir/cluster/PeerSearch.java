// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.weir.cluster.link.LinkKind;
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
     * How long to wait for an expected peer to join. The wait needs a limit, because an open port does not prove that a
     * peer will join. The port may belong to a stopped process or to another program. It may also belong to a node that
     * cannot join because its name is already in use.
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

    /** Records the address of a peer that has completed a handshake. */
    void met(PeerAddress peer) {
        missing.met(peer);
        missing.expect(there -> aliases.lastOwner(there).equals(peer));
    }

    /** Forgets the address of a removed peer, and all aliases of that address. */
    void forget(PeerAddress peer) {
        missing.forget(there -> aliases.lastOwner(there).equals(peer));
    }

    /** Logs a warning if this node has had no peers for too long, and returns the next addresses to contact. */
    List<PeerAddress> next(boolean hasPeers, Links links) {
        IsolationAlarm.Change change =
                isolation.update(!hasPeers && !missing.seeds().isEmpty(), System.nanoTime());
        if (change == IsolationAlarm.Change.ALONE) {
            alone(links).ifPresent(why -> LOG.warn("cluster: {}", why));
        } else if (change == IsolationAlarm.Change.OVER && hasPeers) {
            LOG.info("cluster: this node is not alone any more");
        }
        joining(links); // called only for its side effect: it starts and resets the join timeouts
        return missing.next(there -> aliases.leadsToMember(there, System.nanoTime()));
    }

    List<PeerAddress> joining(Links links) {
        return joining(there -> links.isUnavailable(there, LinkKind.CONTROL), System.nanoTime());
    }

    /**
     * Returns the addresses of expected peers that may be about to join. If a peer has answered before, the result has
     * the address that the peer advertised. That address can differ from the seed address that this node dialed.
     */
    List<PeerAddress> joining(Predicate<PeerAddress> isUnavailable, long now) {
        List<PeerAddress> candidates = missing.expected().stream()
                .filter(isUnavailable.negate())
                .map(aliases::lastOwner)
                .distinct()
                .filter(there -> !aliases.leadsToMember(there, now))
                .toList();
        joiningSince.keySet().retainAll(candidates);
        return candidates.stream()
                .filter(there -> now - joiningSince.computeIfAbsent(there, _ -> now) < JOIN_TIMEOUT.toNanos())
                .toList();
    }

    Optional<String> alone(Links links) {
        return Optional.of(missing.seeds().stream()
                        .map(seed -> seed + " ("
                                + links.failure(seed, LinkKind.CONTROL).orElse("no answer") + ")")
                        .collect(Collectors.joining(", ")))
                .filter(seeds -> isolation.isRaised() && !seeds.isEmpty())
                .map(seeds -> "no seed answers: " + seeds + "; this node is alone until one does");
    }

    /**
     * Raises an alarm when this node has had no peers for too long. The alarm is delayed, because nodes that start together
     * need a moment to find each other. It is raised only once for each period without peers.
     */
    static final class IsolationAlarm {

        enum Change {
            NONE,
            ALONE,
            /** A peer was found, so the alarm is cleared. */
            OVER
        }

        private final long delayNanos;
        private long since;
        private boolean alone = true;
        private volatile boolean raised;

        /** Creates the alarm. {@code now} is in nanoseconds of a monotonic clock. */
        IsolationAlarm(Duration delayNanos, long now) {
            this.delayNanos = delayNanos.toNanos();
            this.since = now;
        }

        synchronized Change update(boolean isAlone, long now) {
            if (isAlone && !alone) {
                since = now;
            }
            alone = isAlone;
            boolean isOverdue = alone && now - since >= delayNanos;
            if (isOverdue == raised) {
                return Change.NONE;
            }
            raised = isOverdue;
            return isOverdue ? Change.ALONE : Change.OVER;
        }

        boolean isRaised() {
            return raised;
        }
    }
}
