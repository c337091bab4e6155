package io.weir.model;

import java.time.Duration;
import java.util.Optional;

/**
 * One tracked connection.
 *
 * @param client the address and port of the client
 * @param vip the address and port that the client connected to
 * @param target the address and port of the target
 * @param protocol TCP or UDP
 * @param state the state of the connection
 * @param idle the time since the last packet, in whole seconds
 * @param age the time since the connection was confirmed
 * @param totals packets and bytes; zeros unless statistics are kept
 * @param splice present if a listener with SNI routes read the connection's TLS ClientHello
 * @param sniRoute the name of the matching SNI route, such as {@code *.example.com}; empty if none matched, the
 *     connection began on another node, or the route was removed
 */
public record Flow(
        Peer client,
        Peer vip,
        Peer target,
        Protocol protocol,
        State state,
        Duration idle,
        Duration age,
        Optional<Totals> totals,
        Optional<Splice> splice,
        Optional<String> sniRoute) {

    /** Creates a flow that did not pass through a listener with SNI routes. */
    public Flow(
            Peer client,
            Peer vip,
            Peer target,
            Protocol protocol,
            State state,
            Duration idle,
            Duration age,
            Optional<Totals> totals) {
        this(client, vip, target, protocol, state, idle, age, totals, Optional.empty(), Optional.empty());
    }

    public enum State {
        /** An open connection, even if it is idle or one end has closed it. */
        ESTABLISHED,
        /** The connection was reset, or closed by both ends. Its record is kept to forward late packets. */
        CLOSING
    }

    /**
     * The address and port of one end of a connection. Port 0 has no special meaning here, because a UDP sender may use
     * it.
     *
     * @param port 0 to 65535
     */
    public record Peer(IpAddress address, int port) {

        // Faster than the record's generated method, which matters because listing flows calls it for every flow.
        @Override
        public boolean equals(Object other) {
            return other instanceof Peer that && port == that.port && address.equals(that.address);
        }

        @Override
        public int hashCode() {
            return 31 * address.hashCode() + port;
        }

        /** Formats the address and port: {@code 10.0.0.1:80}, {@code [2001:db8::1]:80}. */
        @Override
        public String toString() {
            return address.beforePort() + ":" + port;
        }
    }

    /** The traffic in each direction. */
    public record Totals(long packetsToTarget, long bytesToTarget, long packetsToClient, long bytesToClient) {}

    /**
     * The TCP translation of a spliced connection. To read the TLS ClientHello, the data path answers the SYN itself
     * and connects to the target later. These values never change, so a different splice on the same ports means a new
     * connection.
     *
     * @param offset the difference between the sequence numbers that the target sends and those that the client sees,
     *     modulo 2^32
     * @param scales the encoded window scales, 1 to 255; only the data path interprets them
     */
    public record Splice(int offset, int scales) {

        public Splice {
            if (scales < 1 || scales > 255) {
                throw new IllegalArgumentException("the scales of a splice are 1 to 255, not " + scales);
            }
        }
    }
}
