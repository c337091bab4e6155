package io.weir.linux.net;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Filters netlink neighbour events. Only a changed or lost MAC address invalidates a cached next hop. The kernel also
 * reports every transition between reachable and stale, about twice a minute per neighbour; those are ignored.
 */
final class NeighbourChanges {

    /** The size limit of {@link #addresses}. Clearing a full map only makes each flow look up its route once more. */
    private static final int MAX_NEIGHBOURS = 65536;

    private final Map<Key, ByteBuffer> addresses = new HashMap<>();

    private record Key(int interfaceIndex, ByteBuffer destination) {}

    /** Whether a netlink datagram has a relevant event. A neighbour event counts only if the MAC address changed. */
    boolean isRelevant(byte[] datagram) {
        List<NetlinkMessage> messages = NetlinkMessage.all(datagram);
        boolean isRelevant = messages.isEmpty(); // a truncated datagram could contain any event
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
            // A failed ARP or NDP lookup matters only if the MAC was known. Otherwise no next hop was cached.
            return addresses.remove(key) != null || address.hasRemaining();
        }
        if (addresses.size() >= MAX_NEIGHBOURS) {
            addresses.clear();
        }
        return !address.equals(addresses.put(key, address));
    }
}
