package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Maps the aliases of cluster members (host names, VIPs, NAT addresses) to their advertised addresses. This avoids
 * dialing one peer under two addresses, which would make the peer close the first of the two connections. Aliases
 * expire, because a VIP can move. Times are nanoseconds of a monotonic clock.
 */
final class Aliases {

    static final long VALID_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final int REMEMBERED = 256;

    private final SequencedMap<PeerAddress, Alias> aliases = new LinkedHashMap<>();

    private final PeerAddress self;
    private final Predicate<PeerAddress> isMember;

    private record Alias(PeerAddress own, long since) {}

    Aliases(PeerAddress self, Predicate<PeerAddress> isMember) {
        this.self = self;
        this.isMember = isMember;
    }

    /** Records that this node connected to {@code called}, and reached a peer that advertises {@code own}. */
    synchronized void answered(PeerAddress called, PeerAddress own, long now) {
        aliases.remove(called);
        if (!own.equals(called)) {
            aliases.put(called, new Alias(own, now));
        }
        if (aliases.size() > REMEMBERED) {
            aliases.pollFirstEntry();
        }
    }

    /**
     * If the dialed address is an alias of a member, returns that member's advertised address. Otherwise returns the
     * dialed address.
     */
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

    /**
     * Returns the advertised address of the node that last answered at the dialed address. That node may be dead by
     * now. If no node has answered there, returns the dialed address.
     */
    synchronized PeerAddress lastOwner(PeerAddress called) {
        return Optional.ofNullable(aliases.get(called)).map(Alias::own).orElse(called);
    }

    boolean leadsToMember(PeerAddress called, long now) {
        return isKnown(resolve(called, now));
    }

    private boolean isKnown(PeerAddress own) {
        return own.equals(self) || isMember.test(own);
    }
}
