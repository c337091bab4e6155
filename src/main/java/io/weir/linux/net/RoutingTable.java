package io.weir.linux.net;

import io.weir.linux.Libc;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Reads kernel routes (RTM_GETROUTE) in the calling thread's network namespace. Lookups apply the policy rules. All
 * addresses have 4 or 16 bytes in network order.
 */
public final class RoutingTable implements AutoCloseable {

    static final short RTM_NEWROUTE = 24;
    private static final short RTM_GETROUTE = 26;
    static final int RTA_DST = 1;
    private static final short RTA_OIF = 4;
    private static final int RTA_GATEWAY = 5;
    static final int RTA_PRIORITY = 6;
    private static final short RTA_PREFSRC = 7;
    private static final int RTA_MULTIPATH = 9;
    private static final int RTA_TABLE = 15;
    private static final int RTA_VIA = 18;
    private static final byte RTN_UNICAST = 1;
    private static final byte RTN_LOCAL = 2;
    private static final int RTM_F_CLONED = 0x200;

    private static final int RTMSG_BYTES = 12;

    private static final int TYPE_OFFSET = 7;

    private static final int RTNEXTHOP_BYTES = 8;

    private final NetlinkSocket socket = NetlinkSocket.route();

    /** Returns the outgoing interface's index for an address; empty if the address is unreachable or local. */
    public OptionalInt interfaceTo(byte[] address) {
        return routes(address, 0, RTN_UNICAST)
                .filter(route -> route.has(RTA_OIF))
                .mapToInt(route -> route.getInt(RTA_OIF))
                .findFirst();
    }

    /**
     * Returns this host's source address for a destination; empty if the destination is unreachable or local.
     *
     * @param interfaceIndex the zone of a link-local address; otherwise 0
     */
    public Optional<byte[]> sourceTo(byte[] address, int interfaceIndex) {
        return source(address, interfaceIndex, RTN_UNICAST);
    }

    /** Like {@link #sourceTo}, but for a destination on this host. */
    public Optional<byte[]> sourceToLocal(byte[] address) {
        return source(address, 0, RTN_LOCAL);
    }

    private Optional<byte[]> source(byte[] address, int interfaceIndex, byte type) {
        return routes(address, interfaceIndex, type)
                .map(route -> route.bytes(RTA_PREFSRC))
                .filter(source -> source.length == address.length)
                .findFirst();
    }

    public boolean isLocal(byte[] address) {
        return routes(address, 0, RTN_LOCAL).findAny().isPresent();
    }

    private Stream<NetlinkMessage.Attributes> routes(byte[] address, int interfaceIndex, byte type) {
        int prefixLength = 8 * address.length;
        NetlinkBody body = new NetlinkBody()
                .putInts(Libc.family(address) | prefixLength << 8, 0, 0)
                .put(RTA_DST, address);
        NetlinkBody request = interfaceIndex == 0 ? body : body.put(RTA_OIF, interfaceIndex);
        return socket.get("a route", RTM_GETROUTE, request).stream()
                .filter(message ->
                        message.type() == RTM_NEWROUTE && message.body().get(TYPE_OFFSET) == type)
                .map(message -> message.attributes(RTMSG_BYTES));
    }

    @Override
    public void close() {
        socket.close();
    }

    /**
     * @param priority the route's metric; lower metrics are preferred
     * @param isLocal whether the destination is an address of this host
     * @param hops the next hops; only unicast routes have any
     * @param protocol the id of the route's creator (RTPROT_*)
     */
    public record Route(
            int table,
            byte[] destination,
            int prefixLength,
            int priority,
            boolean isLocal,
            List<Hop> hops,
            int protocol) {}

    /** A next hop. {@code gateway} has 4 or 16 bytes, or is empty if the destination is on the link. */
    public record Hop(int interfaceIndex, byte[] gateway) {}

    /** Passes each route of all routing tables to {@code reader}. No list is built, as there can be a million. */
    public static void forEach(Consumer<Route> reader) {
        try (NetlinkSocket socket = NetlinkSocket.route()) {
            dump(socket, new byte[RTMSG_BYTES], reader);
        }
    }

    /** Like {@link #forEach}, but the kernel reads only one table. Its number must be from 1 to 255. */
    static void forEachIn(int table, Consumer<Route> reader) {
        try (NetlinkSocket socket = NetlinkSocket.route()) {
            socket.enableDumpFilters();
            dump(socket, new NetlinkBody().putInts(0, table, 0).bytes(), reader);
        }
    }

    private static void dump(NetlinkSocket socket, byte[] request, Consumer<Route> reader) {
        socket.forEach("routes", RTM_GETROUTE, request, message -> {
            if (message.body().limit() >= RTMSG_BYTES && (message.body().getInt(8) & RTM_F_CLONED) == 0) {
                reader.accept(route(message));
            }
        });
    }

    private static Route route(NetlinkMessage message) {
        NetlinkMessage.Attributes attributes = message.attributes(RTMSG_BYTES);
        ByteBuffer header = message.body();
        int type = header.get(TYPE_OFFSET);
        return new Route(
                attributes.has(RTA_TABLE) ? attributes.getInt(RTA_TABLE) : header.get(4) & 0xff,
                Arrays.copyOf(attributes.bytes(RTA_DST), header.get(0) == Libc.AF_INET6 ? 16 : 4),
                header.get(1) & 0xff,
                attributes.getInt(RTA_PRIORITY),
                type == RTN_LOCAL,
                type == RTN_UNICAST ? hops(attributes) : List.of(),
                header.get(5) & 0xff);
    }

    private static List<Hop> hops(NetlinkMessage.Attributes attributes) {
        if (!attributes.has(RTA_MULTIPATH)) {
            return attributes.has(RTA_OIF)
                    ? List.of(new Hop(attributes.getInt(RTA_OIF), gateway(attributes)))
                    : List.of();
        }
        List<Hop> hops = new ArrayList<>();
        ByteBuffer paths = attributes.value(RTA_MULTIPATH);
        int offset = 0;
        while (offset + RTNEXTHOP_BYTES <= paths.limit()) {
            int length = paths.getShort(offset) & 0xffff;
            if (length < RTNEXTHOP_BYTES || offset + length > paths.limit()) {
                break;
            }
            ByteBuffer path = paths.slice(offset, length).order(paths.order());
            hops.add(new Hop(path.getInt(4), gateway(NetlinkMessage.Attributes.of(path, RTNEXTHOP_BYTES))));
            offset += NetlinkMessage.aligned(length);
        }
        return hops;
    }

    /** An IPv4 route can have an IPv6 gateway. Such a gateway is in RTA_VIA, after a 2-byte address family. */
    private static byte[] gateway(NetlinkMessage.Attributes attributes) {
        byte[] via = attributes.bytes(RTA_VIA);
        return via.length > 2 ? Arrays.copyOfRange(via, 2, via.length) : attributes.bytes(RTA_GATEWAY);
    }
}
