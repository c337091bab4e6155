package io.weir.linux.net;

import io.weir.linux.Libc;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;

/** Looks up kernel routes (RTM_GETROUTE) in the calling thread's network namespace. Policy rules are applied. */
public final class RoutingTable implements AutoCloseable {

    private static final short RTM_NEWROUTE = 24;
    private static final short RTM_GETROUTE = 26;
    private static final int RTA_DST = 1;
    private static final short RTA_OIF = 4;
    private static final short RTA_PREFSRC = 7;
    private static final byte RTN_UNICAST = 1;
    private static final byte RTN_LOCAL = 2;

    /** The size of struct rtmsg. */
    private static final int ROUTE = 12;

    private static final int TYPE = 7;

    private final NetlinkSocket socket = NetlinkSocket.route();

    /**
     * Returns the outgoing interface for a destination address (4 or 16 bytes in network order).
     *
     * @return empty if there is no route, if the route rejects packets, or if the address belongs to this host
     */
    public OptionalInt interfaceTo(byte[] address) {
        return routes(address, 0, RTN_UNICAST)
                .filter(route -> route.has(RTA_OIF))
                .mapToInt(route -> route.number(RTA_OIF))
                .findFirst();
    }

    /**
     * The source address that this host would use for a destination. Both have 4 or 16 bytes in network order.
     *
     * @param interfaceIndex the zone of a link-local address; otherwise 0
     * @return empty in the same cases as {@link #interfaceTo}
     */
    public Optional<byte[]> sourceTo(byte[] address, int interfaceIndex) {
        return source(address, interfaceIndex, RTN_UNICAST);
    }

    /** Returns the source address that this host uses to reach one of its own addresses; empty for other addresses. */
    public Optional<byte[]> sourceToOwn(byte[] address) {
        return source(address, 0, RTN_LOCAL);
    }

    private Optional<byte[]> source(byte[] address, int interfaceIndex, byte type) {
        return routes(address, interfaceIndex, type)
                .map(route -> route.bytes(RTA_PREFSRC))
                .filter(source -> source.length == address.length)
                .findFirst();
    }

    /** Whether an address (4 or 16 bytes in network order) belongs to this host. */
    public boolean isOwn(byte[] address) {
        return routes(address, 0, RTN_LOCAL).findAny().isPresent();
    }

    /** Looks up the route to an address, and returns its attributes if it has the given type. */
    private Stream<NetlinkMessage.Attributes> routes(byte[] address, int interfaceIndex, byte type) {
        int prefixLength = 8 * address.length;
        NetlinkBody body = new NetlinkBody()
                .numbers(Libc.family(address) | prefixLength << 8, 0, 0)
                .put(RTA_DST, address);
        return socket
                .get("a route", RTM_GETROUTE, interfaceIndex == 0 ? body : body.put(RTA_OIF, interfaceIndex))
                .stream()
                .filter(message ->
                        message.type() == RTM_NEWROUTE && message.body().get(TYPE) == type)
                .map(message -> message.attributes(ROUTE));
    }

    @Override
    public void close() {
        socket.close();
    }
}
