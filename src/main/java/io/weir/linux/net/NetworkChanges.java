package io.weir.linux.net;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Descriptor;
import io.weir.linux.Errno;
import io.weir.linux.InterruptiblePoll;
import io.weir.linux.Libc;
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

    /** The netlink multicast group RTMGRP_IPV6_IFADDR. */
    public static final int IPV6_ADDRESSES = 0x100;

    /** The netlink multicast groups RTMGRP_IPV4_IFADDR and IPV6_IFADDR. */
    public static final int ADDRESSES = 0x10 | IPV6_ADDRESSES;

    /** The netlink multicast groups RTMGRP_LINK, IPV4_ROUTE and IPV6_ROUTE. */
    public static final int LINKS_AND_ROUTES = 0x1 | 0x40 | 0x400;

    /** The netlink multicast groups for addresses, links, routes, neighbours and forwarding settings (NETCONF). */
    public static final int ALL = ADDRESSES | LINKS_AND_ROUTES | 0x4 | 1 << 23 | 1 << 24;

    /**
     * The size at which the MAC address cache is cleared. Clearing is harmless: at worst, an unchanged MAC address is
     * reported as changed.
     */
    private static final int MAX_NEIGHBOURS = 65536;

    private final Descriptor socket = NetlinkSocket.open(NetlinkSocket.NETLINK_ROUTE);
    private final InterruptiblePoll poll;
    private final Map<Neighbour, ByteBuffer> macs = new HashMap<>();

    private record Neighbour(int interfaceIndex, ByteBuffer address) {}

    public NetworkChanges(int groups) {
        try (Arena arena = Arena.ofConfined()) {
            Libc.SETSOCKOPT.callErrno(
                    socket.number(), Libc.SOL_SOCKET, SO_RCVBUF, arena.allocateFrom(JAVA_INT, RECEIVE_BYTES), 4);
            NetlinkBody address = new NetlinkBody().putInts(NetlinkSocket.AF_NETLINK, 0, groups); // struct sockaddr_nl
            Libc.bind("listening for network changes", socket, address.bytes());
        } catch (RuntimeException failure) {
            socket.close();
            throw failure;
        }
        this.poll = new InterruptiblePoll(socket);
    }

    /** Waits for a network change that can invalidate a cached next hop. Returns false after {@link #close}. */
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

    @Override
    public void close() {
        poll.cancel();
    }

    /** Closes the socket. The thread that calls {@link #await} must call this method when it is done. */
    public void release() {
        poll.release();
    }

    private boolean drain(MemorySegment buffer) {
        boolean changed = false;
        while (true) {
            long bytes = NetlinkSocket.RECEIVE.callErrno(socket.number(), buffer, buffer.byteSize(), Libc.MSG_DONTWAIT);
            if (bytes == -Errno.ENOBUFS) {
                // The socket buffer overflowed and events were lost, so assume that the network has changed.
                changed = true;
            } else if (bytes <= 0) {
                return changed;
            } else {
                List<NetlinkMessage> events =
                        NetlinkMessage.parse(buffer.asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE));
                changed |= events.isEmpty(); // a truncated datagram yields no events, so assume a change
                for (NetlinkMessage event : events) {
                    changed |= isRelevant(event);
                }
            }
        }
    }

    /**
     * Ignores neighbour events that leave the MAC address unchanged. The kernel sends such an event whenever a
     * neighbour turns stale or reachable, about twice a minute.
     */
    private boolean isRelevant(NetlinkMessage event) {
        boolean isDeleted = event.type() == Neighbours.RTM_DELNEIGH;
        if (!isDeleted && event.type() != Neighbours.RTM_NEWNEIGH) {
            return true;
        }
        Neighbours.Entry entry = Neighbours.entry(event);
        Neighbour neighbour = new Neighbour(entry.interfaceIndex(), ByteBuffer.wrap(entry.address()));
        ByteBuffer mac = ByteBuffer.wrap(entry.mac());
        if (isDeleted || !mac.hasRemaining()) {
            // Report a change if the neighbour has just lost its MAC address, because flows may have cached it.
            return macs.remove(neighbour) != null || mac.hasRemaining();
        }
        if (macs.size() >= MAX_NEIGHBOURS) {
            macs.clear();
        }
        return !mac.equals(macs.put(neighbour, mac));
    }
}
