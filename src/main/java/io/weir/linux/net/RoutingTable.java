package io.weir.linux.net;

import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;

/**
 * Looks up routes in the kernel, with all policy rules, in the network namespace of the calling thread (RTM_GETROUTE).
 */
public final class RoutingTable implements AutoCloseable {

    private static final int AF_INET = 2;
    private static final int AF_INET6 = 10;
    private static final short RTM_NEWROUTE = 24;
    private static final short RTM_GETROUTE = 26;
    private static final int RTA_DST = 1;
    private static final short RTA_OIF = 4;
    private static final short RTA_PREFSRC = 7;
    private static final byte RTN_UNICAST = 1;
    private static final byte RTN_LOCAL = 2;

    /** Bytes of struct rtmsg. The last byte before its flags is the type of the route. */
    private static final int ROUTE = 12;

    private static final int TYPE = 7;

    private final NetlinkSocket socket = NetlinkSocket.route();

    /**
     * The interface by which a packet to an address leaves.
     *
     * @param address 4 or 16 bytes, network order
     * @return empty if there is no route, if the route rejects packets, or if the address belongs to this host
     */
    public OptionalInt interfaceTo(byte[] address) {
        return outgoing(socket.request("a route", request(address)));
    }

    /**
     * The address of this host that its own packets to an address would have. Both have 4 or 16 bytes, in network order.
     *
     * @param interfaceIndex the zone of a link-local address; else 0
     * @return empty as for {@link #interfaceTo}
     */
    public Optional<byte[]> sourceTo(byte[] address, int interfaceIndex) {
        NetlinkBody body = body(address);
        byte[] request = NetlinkMessage.request(
                RTM_GETROUTE, false, (interfaceIndex == 0 ? body : body.put(RTA_OIF, interfaceIndex)).bytes());
        return answers(socket.request("a route", request))
                .filter(message -> type(message) == RTN_UNICAST)
                .map(message -> message.attributes(ROUTE).bytes(RTA_PREFSRC))
                .filter(source -> source.length == address.length)
                .findFirst();
    }

    /**
     * Whether an address belongs to this host.
     *
     * @param address 4 or 16 bytes, network order
     */
    public boolean isOwn(byte[] address) {
        return answers(socket.request("a route", request(address))).anyMatch(answer -> type(answer) == RTN_LOCAL);
    }

    private static byte[] request(byte[] address) {
        return NetlinkMessage.request(RTM_GETROUTE, false, body(address).bytes());
    }

    private static NetlinkBody body(byte[] address) {
        int family = address.length == 4 ? AF_INET : AF_INET6;
        int prefixLength = 8 * address.length;
        return new NetlinkBody().numbers(family | prefixLength << 8, 0, 0).put(RTA_DST, address);
    }

    private static OptionalInt outgoing(byte[] answer) {
        return answers(answer)
                .filter(message -> type(message) == RTN_UNICAST)
                .map(message -> message.attributes(ROUTE))
                .filter(attributes -> attributes.has(RTA_OIF))
                .mapToInt(attributes -> attributes.number(RTA_OIF))
                .findFirst();
    }

    private static Stream<NetlinkMessage> answers(byte[] answer) {
        return NetlinkMessage.all(answer).stream().filter(message -> message.type() == RTM_NEWROUTE);
    }

    private static byte type(NetlinkMessage route) {
        return route.body().get(TYPE);
    }

    @Override
    public void close() {
        socket.close();
    }
}
