package io.weir.cluster.link;

import java.net.InetAddress;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Limits the number of incoming connections that are still in their handshake. At the limit, it closes the oldest
 * unauthenticated connection, which is unlikely to be a real peer, as peers finish quickly. Connections from known
 * peers' addresses are counted separately, so that a flood from other addresses cannot evict them.
 */
final class PendingHandshakes {

    static final int LIMIT = 64;
    static final int LIMIT_PER_ADDRESS = 8;

    private static final int KNOWN_ADDRESSES = 1024;

    private final Deque<Caller> unknown = new ArrayDeque<>();
    private final Deque<Caller> known = new ArrayDeque<>();
    private final Set<Caller> proven = new HashSet<>();
    private final Set<InetAddress> peers = new LinkedHashSet<>();

    static final class Caller {

        final InetAddress address;
        private final Runnable hangUp;
        private Optional<LinkRefusal> rejection = Optional.empty();

        private Caller(InetAddress address, Runnable hangUp) {
            this.address = address;
            this.hangUp = hangUp;
        }

        synchronized void reject(LinkRefusal refusal) {
            if (rejection.isEmpty()) {
                rejection = Optional.of(refusal);
                hangUp.run();
            }
        }

        synchronized Optional<LinkRefusal> rejection() {
            return rejection;
        }
    }

    Caller enter(InetAddress address, Runnable hangUp) {
        Caller caller = new Caller(address, hangUp);
        addAndEvict(caller).ifPresent(oldest -> oldest.reject(LinkRefusal.CROWDED));
        return caller;
    }

    private synchronized Optional<Caller> addAndEvict(Caller caller) {
        Deque<Caller> queue = peers.contains(caller.address) ? known : unknown;
        Optional<Caller> evicted = Optional.empty();
        List<Caller> sameAddress = queue.stream()
                .filter(other -> other.address.equals(caller.address))
                .toList();
        if (queue == unknown && sameAddress.size() >= LIMIT_PER_ADDRESS) {
            evicted = Optional.of(sameAddress.getFirst());
        } else if (queue.size() >= LIMIT) {
            evicted = Optional.of(queue.getFirst());
        }
        evicted.ifPresent(queue::remove);
        queue.addLast(caller);
        return evicted;
    }

    synchronized void prove(Caller caller) {
        if (unknown.remove(caller) || known.remove(caller)) {
            proven.add(caller);
        }
    }

    synchronized void leave(Caller caller) {
        unknown.remove(caller);
        known.remove(caller);
        proven.remove(caller);
    }

    synchronized void addPeer(InetAddress address) {
        if (peers.add(address) && peers.size() > KNOWN_ADDRESSES) {
            peers.remove(peers.iterator().next());
        }
    }

    synchronized void close() {
        unknown.forEach(caller -> caller.reject(LinkRefusal.TIMED_OUT));
        known.forEach(caller -> caller.reject(LinkRefusal.TIMED_OUT));
        proven.forEach(caller -> caller.reject(LinkRefusal.TIMED_OUT));
    }

    synchronized int waiting() {
        return unknown.size() + known.size() + proven.size();
    }
}
