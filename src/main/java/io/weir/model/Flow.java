package io.weir.model;

import java.time.Duration;
import java.util.Optional;

/**
 * One tracked connection.
 *
 * @param vip the address and port that the client connected to
 * @param idle the time since the last packet, in whole seconds
 * @param age the time since the connection was established
 * @param totals the packet and byte counts; zero unless statistics are enabled
 * @param splice how TCP sequence numbers and windows are translated; present if Weir proxied the handshake for SNI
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
        /** The connection is open. This includes idle and half-closed connections. */
        ESTABLISHED,
        /** The connection was reset, or closed by both ends. Its record is kept to forward late packets. */
        CLOSING
    }

    /** The address and port of one end of a connection. The port is 0 to 65535, because UDP allows source port 0. */
    public record Peer(IpAddress address, int port) {

        // Written by hand for speed, because listing the flows calls this method for every flow.
        @Override
        public boolean equals(Object other) {
            return other instanceof Peer that && port == that.port && address.equals(that.address);
        }

        @Override
        public int hashCode() {
            return 31 * address.hashCode() + port;
        }

        @Override
        public String toString() {
            return address.withPort(port);
        }
    }

    public record Totals(long packetsToTarget, long bytesToTarget, long packetsToClient, long bytesToClient) {}

    /**
     * With SNI routing, Weir makes separate TCP handshakes with the client and the target. This record holds the
     * resulting differences in sequence numbers and window scales. They never change during a connection.
     */
    public record Splice(int offset, int scales) {

        public Splice {
            if (scales < 1 || scales > 255) {
                throw new IllegalArgumentException("the scales of a splice are 1 to 255, not " + scales);
            }
        }
    }
}
