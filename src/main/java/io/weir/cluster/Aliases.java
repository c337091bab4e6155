package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Maps aliases of members (host names, VIPs, NAT addresses) to their advertised addresses. Messages must go to the
 * advertised address, because a node accepts only one connection of each kind from a peer, and a second would close the
 * first. Aliases expire, because a VIP can move. Times are nanoseconds of a monotonic clock.
 */
final class Aliases {

    static final long VALID_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final int REMEMBERED = 256;

    private final SequencedMap<PeerAddress, Alias> aliases = new LinkedHashMap<>();

    private final PeerAddress self;
    private final Predicate<PeerAddress> isMember;

    private record Alias(PeerAddress own, long since) {}

    /** @param isMember tests whether an address belongs to another member */
    Aliases(PeerAddress self, Predicate<PeerAddress> isMember) {
        this.self = self;
        this.isMember = isMember;
    }

    /** Records the advertised address of the node that answered at a dialed address. */
    synchronized void answered(PeerAddress called, PeerAddress own, long now) {
        aliases.remove(called);
        if (!own.equals(called)) {
            aliases.put(called, new Alias(own, now));
        }
        if (aliases.size() > REMEMBERED) {
            aliases.pollFirstEntry();
        }
    }

    /** Maps a dialed address to that of the member (or this node) that recently answered there, if there is one. */
    PeerAddress resolve(PeerAddress called, long now) {
        Optional<Alias> alias;
        synchronized (this) {
            alias = Optional.ofNullable(aliases.get(called));
        }
        return alias.filter(known -> now - known.since() < VALID_NANOS)
                .map(Alias::own)
                .filter(this::isKnown)
                .orElse(called);
    }

    /** The advertised address of the node that last answered at an address, even if it is dead. Returns the argument if none has. */
    synchronized PeerAddress lastOwner(PeerAddress called) {
        return Optional.ofNullable(aliases.get(called)).map(Alias::own).orElse(called);
    }

    /** Whether this address leads to a member or to this node. */
    boolean leadsToMember(PeerAddress called, long now) {
        return isKnown(resolve(called, now));
    }

    private boolean isKnown(PeerAddress own) {
        return own.equals(self) || isMember.test(own);
    }
}
