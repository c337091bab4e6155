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
 * Limits concurrent incoming handshakes by closing the oldest unauthenticated one. Known peers have a separate limit,
 * so that a flood cannot lock them out.
 */
final class PendingHandshakes {

    static final int LIMIT = 64;
    static final int LIMIT_PER_ADDRESS = 8;

    private static final int MAX_KNOWN_ADDRESSES = 1024;

    private final Deque<Client> unknown = new ArrayDeque<>();
    private final Deque<Client> known = new ArrayDeque<>();
    private final Set<Client> verified = new HashSet<>();
    private final Set<InetAddress> peers = new LinkedHashSet<>();

    static final class Client {

        final InetAddress address;
        private final Runnable disconnect;
        private Optional<LinkRefusal> rejection = Optional.empty();

        private Client(InetAddress address, Runnable disconnect) {
            this.address = address;
            this.disconnect = disconnect;
        }

        synchronized void reject(LinkRefusal refusal) {
            if (rejection.isEmpty()) {
                rejection = Optional.of(refusal);
                disconnect.run();
            }
        }

        synchronized Optional<LinkRefusal> rejection() {
            return rejection;
        }
    }

    Client add(InetAddress address, Runnable disconnect) {
        Client client = new Client(address, disconnect);
        addAndEvict(client).ifPresent(oldest -> oldest.reject(LinkRefusal.CROWDED));
        return client;
    }

    private synchronized Optional<Client> addAndEvict(Client client) {
        Deque<Client> queue = peers.contains(client.address) ? known : unknown;
        Optional<Client> evicted = Optional.empty();
        List<Client> sameAddress = queue.stream()
                .filter(other -> other.address.equals(client.address))
                .toList();
        // If the queue is full, evict the oldest handshake. Real peers finish quickly, so they are rarely affected.
        if (queue == unknown && sameAddress.size() >= LIMIT_PER_ADDRESS) {
            evicted = Optional.of(sameAddress.getFirst());
        } else if (queue.size() >= LIMIT) {
            evicted = Optional.of(queue.getFirst());
        }
        evicted.ifPresent(queue::remove);
        queue.addLast(client);
        return evicted;
    }

    synchronized void markVerified(Client client) {
        if (unknown.remove(client) || known.remove(client)) {
            verified.add(client);
        }
    }

    synchronized void remove(Client client) {
        unknown.remove(client);
        known.remove(client);
        verified.remove(client);
    }

    synchronized void addPeer(InetAddress address) {
        if (peers.add(address) && peers.size() > MAX_KNOWN_ADDRESSES) {
            peers.remove(peers.iterator().next());
        }
    }

    synchronized void close() {
        unknown.forEach(client -> client.reject(LinkRefusal.TIMED_OUT));
        known.forEach(client -> client.reject(LinkRefusal.TIMED_OUT));
        verified.forEach(client -> client.reject(LinkRefusal.TIMED_OUT));
    }

    synchronized int size() {
        return unknown.size() + known.size() + verified.size();
    }
}
