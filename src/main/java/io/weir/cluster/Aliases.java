package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Addresses that lead to a member and are not its own: host names, VIPs, translated addresses. Messages to them go to the
 * member's own address, because a node takes one connection of each kind from a peer: a second one would end the first.
 * An alias is tried again after a while, because a VIP moves. Time is an argument, in nanoseconds of a monotonic clock.
 */
final class Aliases {

    static final long VALID_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final int REMEMBERED = 256;

    private final SequencedMap<PeerAddress, Alias> aliases = new LinkedHashMap<>();

    private final PeerAddress self;
    private final Predicate<PeerAddress> isMember;

    private record Alias(PeerAddress own, long since) {}

    /** @param isMember whether another node that is a member has an address */
    Aliases(PeerAddress self, Predicate<PeerAddress> isMember) {
        this.self = self;
        this.isMember = isMember;
    }

    /** A node has answered at an address. */
    synchronized void answered(PeerAddress called, PeerAddress own, long now) {
        aliases.remove(called);
        if (!own.equals(called)) {
            aliases.put(called, new Alias(own, now));
        }
        if (aliases.size() > REMEMBERED) {
            aliases.pollFirstEntry();
        }
    }

    /** The own address of the member, maybe this node, that has answered at this address lately; otherwise the same. */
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
