package io.weir.linux.net;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Descriptor;
import io.weir.linux.Errno;
import io.weir.linux.InterruptiblePoll;
import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Waits for changes of links, addresses, routes and neighbours. It listens on a netlink socket in the network namespace
 * of the thread that opened it. One thread waits; any thread may close.
 */
public final class NetworkChanges implements AutoCloseable {

    private static final int SO_RCVBUF = 8;
    private static final int RECEIVE_BYTES = 1 << 20;

    /** The netlink multicast groups RTMGRP_IPV4_IFADDR and IPV6_IFADDR. */
    public static final int ADDRESSES = 0x10 | 0x100;

    /** The netlink multicast groups RTMGRP_LINK, IPV4_ROUTE and IPV6_ROUTE. */
    public static final int LINKS_AND_ROUTES = 0x1 | 0x40 | 0x400;

    /** The groups above, plus the netlink groups for neighbours and forwarding (NETCONF). */
    public static final int ALL = ADDRESSES | LINKS_AND_ROUTES | 0x4 | 1 << 23 | 1 << 24;

    private static final NativeFunction OPTION =
            NativeFunction.libc("setsockopt", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT);

    private final Descriptor socket;
    private final InterruptiblePoll poll;
    private final NeighbourChanges neighbours = new NeighbourChanges();

    public NetworkChanges(int groups) {
        this.socket = listening(groups);
        this.poll = new InterruptiblePoll(socket);
    }

    private static Descriptor listening(int groups) {
        Descriptor socket = NetlinkSocket.open(NetlinkSocket.NETLINK_ROUTE);
        try (Arena arena = Arena.ofConfined()) {
            OPTION.callErrno(
                    socket.number(), Libc.SOL_SOCKET, SO_RCVBUF, arena.allocateFrom(JAVA_INT, RECEIVE_BYTES), 4);
            byte[] address = new NetlinkBody()
                    .numbers(NetlinkSocket.AF_NETLINK, 0, groups)
                    .bytes(); // struct sockaddr_nl
            Libc.bind("listening for network changes", socket, address);
            return socket;
        } catch (RuntimeException refused) {
            socket.close();
            throw refused;
        }
    }

    /**
     * Waits for a network change that can invalidate a cached next hop. Returns false after {@link #close}. Neighbour
     * events that leave the MAC address unchanged are ignored.
     */
    public boolean await() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(65536, 8);
            while (poll.awaitInput(-1)) {
                if (drain(buffer)) {
                    return true;
                }
            }
            return false;
        }
    }

    /** Wakes up the thread that is blocked in {@link #await}. */
    @Override
    public void close() {
        poll.end();
    }

    /** Closes the socket. The waiting thread must call this method after its last call to {@link #await}. */
    public void release() {
        poll.release();
    }

    private boolean drain(MemorySegment buffer) {
        boolean changed = false;
        while (true) {
            long bytes = NetlinkSocket.RECEIVE.callErrno(socket.number(), buffer, buffer.byteSize(), Libc.MSG_DONTWAIT);
            if (bytes == -Errno.ENOBUFS) {
                // The socket buffer was full, so the kernel dropped messages.
                changed = true;
            } else if (bytes <= 0) {
                return changed;
            } else {
                changed |= neighbours.isRelevant(buffer.asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE));
            }
        }
    }

    /**
     * Filters netlink neighbour events. Only a changed or lost MAC address invalidates a cached next hop. The kernel also
     * reports every transition between reachable and stale, about twice a minute per neighbour; those are ignored.
     */
    private static final class NeighbourChanges {

        /** The size limit of the MAC cache. A full cache is cleared, so every flow must look up its route again. */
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
                isRelevant |=
                        !isNeighbour || changes(Neighbours.entry(message), message.type() == Neighbours.RTM_DELNEIGH);
            }
            return isRelevant;
        }

        private boolean changes(Neighbours.Entry entry, boolean isDeleted) {
            Key key = new Key(entry.interfaceIndex(), ByteBuffer.wrap(entry.address()));
            ByteBuffer address = ByteBuffer.wrap(entry.mac());
            if (isDeleted || !address.hasRemaining()) {
                // A deleted or unresolved neighbour matters only if it had a MAC address, which flows may have cached.
                return addresses.remove(key) != null || address.hasRemaining();
            }
            if (addresses.size() >= MAX_NEIGHBOURS) {
                addresses.clear();
            }
            return !address.equals(addresses.put(key, address));
        }
    }
}
