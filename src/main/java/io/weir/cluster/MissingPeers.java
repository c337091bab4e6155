package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The addresses of the seeds and of former peers, which are retried indefinitely in round-robin order. */
final class MissingPeers {

    /** Prevents a flood of connection attempts if a hundred peers are dead. */
    private static final int MAX_DIALED_AT_ONCE = 2;

    private static final int REMEMBERED = 256;

    private SequencedSet<PeerAddress> seeds;
    private final SequencedSet<PeerAddress> met = new LinkedHashSet<>();
    private final Set<PeerAddress> forgottenSeeds = new HashSet<>();
    private final PeerAddress self;
    private int cursor;

    MissingPeers(Collection<PeerAddress> seeds, PeerAddress self) {
        this.seeds = new LinkedHashSet<>(seeds);
        this.self = self;
    }

    synchronized void seeds(Collection<PeerAddress> other) {
        seeds = new LinkedHashSet<>(other);
        met.removeAll(seeds);
        forgottenSeeds.retainAll(seeds);
    }

    synchronized List<PeerAddress> seeds() {
        return seeds.stream()
                .filter(address -> !address.equals(self) && !forgottenSeeds.contains(address))
                .toList();
    }

    synchronized List<PeerAddress> expected() {
        return Stream.concat(seeds().stream(), met.stream()).toList();
    }

    /** Stops waiting for a missing peer. Seed addresses are still dialed, because a new node may appear there. */
    synchronized void forget(Predicate<PeerAddress> isOfPeer) {
        met.removeIf(isOfPeer);
        seeds.stream().filter(isOfPeer).forEach(forgottenSeeds::add);
    }

    synchronized void expect(Predicate<PeerAddress> isOfPeer) {
        forgottenSeeds.removeIf(isOfPeer);
    }

    synchronized void met(PeerAddress address) {
        if (!address.equals(self) && !seeds.contains(address)) {
            met.addLast(address);
            if (met.size() > REMEMBERED) {
                met.removeFirst();
            }
        }
    }

    synchronized List<PeerAddress> next(Predicate<PeerAddress> isPresent) {
        List<PeerAddress> missing = new ArrayList<>(seeds);
        missing.addAll(met);
        missing.removeIf(address -> address.equals(self) || isPresent.test(address));
        List<PeerAddress> next = new ArrayList<>();
        for (int i = 0; i < Math.min(MAX_DIALED_AT_ONCE, missing.size()); i++) {
            next.add(missing.get(Math.floorMod(cursor++, missing.size())));
        }
        return next;
    }
}
