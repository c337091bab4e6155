package io.weir.linux.net;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds the neighbour events that change a MAC address. The kernel also reports each step between reachable and stale,
 * about twice a minute for each neighbour. Only a changed or lost MAC address makes a cached next hop wrong.
 */
final class NeighbourChanges {

    /**
     * The number of neighbours to remember. When it is exceeded, all are forgotten, which costs one needless route
     * lookup for each flow.
     */
    private static final int MAX_NEIGHBOURS = 65536;

    private final Map<Key, ByteBuffer> addresses = new HashMap<>();

    private record Key(int interfaceIndex, ByteBuffer destination) {}

    /** Whether netlink messages contain more than confirmations of known neighbours. */
    boolean isRelevant(byte[] datagram) {
        List<NetlinkMessage> messages = NetlinkMessage.all(datagram);
        boolean isRelevant = messages.isEmpty(); // truncated, so it may be
        for (NetlinkMessage message : messages) {
            boolean isNeighbour =
                    message.type() == Neighbours.RTM_NEWNEIGH || message.type() == Neighbours.RTM_DELNEIGH;
            isRelevant |= !isNeighbour || changes(Neighbours.entry(message), message.type() == Neighbours.RTM_DELNEIGH);
        }
        return isRelevant;
    }

    private boolean changes(Neighbours.Entry entry, boolean isDeleted) {
        Key key = new Key(entry.interfaceIndex(), ByteBuffer.wrap(entry.address()));
        ByteBuffer address = ByteBuffer.wrap(entry.mac());
        if (isDeleted || !address.hasRemaining()) {
            // A failed address resolution changes nothing: no next hop was cached for it.
            return addresses.remove(key) != null || address.hasRemaining();
        }
        if (addresses.size() >= MAX_NEIGHBOURS) {
            addresses.clear();
        }
        return !address.equals(addresses.put(key, address));
    }
}
