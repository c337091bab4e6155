package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Maps a peer's aliases (host names, VIPs, NAT addresses) to its advertised address. Otherwise a node could mistake an
 * alias for a new peer and connect again, which would make the peer close the existing connection. Aliases expire,
 * because a VIP can move. Times are monotonic nanoseconds.
 */
final class Aliases {

    static final long TTL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final int MAX_ALIASES = 256;

    private final SequencedMap<PeerAddress, Alias> aliases = new LinkedHashMap<>();

    private final PeerAddress self;
    private final Predicate<PeerAddress> isMember;

    private record Alias(PeerAddress advertised, long learnedAt) {}

    Aliases(PeerAddress self, Predicate<PeerAddress> isMember) {
        this.self = self;
        this.isMember = isMember;
    }

    synchronized void learn(PeerAddress dialed, PeerAddress advertised, long now) {
        aliases.remove(dialed);
        if (!advertised.equals(dialed)) {
            aliases.put(dialed, new Alias(advertised, now));
        }
        if (aliases.size() > MAX_ALIASES) {
            aliases.pollFirstEntry();
        }
    }

    PeerAddress resolve(PeerAddress dialed, long now) {
        Alias alias;
        synchronized (this) {
            alias = aliases.get(dialed);
        }
        return alias != null && now - alias.learnedAt() < TTL_NANOS && isKnown(alias.advertised())
                ? alias.advertised()
                : dialed;
    }

    /** Returns the node that last answered at this address. The result can be stale. */
    synchronized PeerAddress lastOwner(PeerAddress dialed) {
        return Optional.ofNullable(aliases.get(dialed)).map(Alias::advertised).orElse(dialed);
    }

    boolean resolvesToMember(PeerAddress dialed, long now) {
        return isKnown(resolve(dialed, now));
    }

    private boolean isKnown(PeerAddress advertised) {
        return advertised.equals(self) || isMember.test(advertised);
    }
}
