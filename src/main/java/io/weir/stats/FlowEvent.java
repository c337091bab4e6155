package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/** Reports that a connection was established or has ended. */
public sealed interface FlowEvent {

    /**
     * For {@link Opened}, this is when the connection was established. For {@link Closed}, this is the time of the
     * connection's last packet.
     */
    Instant time();

    Connection connection();

    /**
     * The connection of the event.
     *
     * @param proxy the proxy's name; empty if the proxy was removed before the event was read
     * @param target the target; empty if it was removed before the event was read
     * @param splice the result of SNI routing; present if the listener read the connection's TLS ClientHello
     */
    record Connection(
            Protocol protocol,
            Flow.Peer client,
            Flow.Peer vip,
            Optional<String> proxy,
            Optional<Endpoint> target,
            Optional<Flow.Splice> splice) {

        public Connection(
                Protocol protocol, Flow.Peer client, Flow.Peer vip, Optional<String> proxy, Optional<Endpoint> target) {
            this(protocol, client, vip, proxy, target, Optional.empty());
        }

        /** The target's address and port. If the target has no port of its own, the VIP's port is used. */
        public Optional<Endpoint> place() {
            return target.map(endpoint -> endpoint.orPort(vip.port()));
        }
    }

    /**
     * The connection was established: TCP after its handshake, UDP after the second datagram.
     *
     * @param handshake the time from the client's SYN to the target's reply, with microsecond precision; empty for UDP,
     *     for a retransmitted SYN, and for a connection whose handshake this node did not see
     * @param promoted whether the connection was taken over from a peer
     * @param age the time since the connection was established, on this node or on a peer
     */
    record Opened(Instant time, Connection connection, Optional<Duration> handshake, boolean promoted, Duration age)
            implements FlowEvent {

        public Opened(Instant time, Connection connection, Optional<Duration> handshake) {
            this(time, connection, handshake, false, Duration.ZERO);
        }
    }

    /**
     * The connection ended. This event normally comes some time after the last packet, because it is sent only when the
     * flow expires from the flow table.
     *
     * @param duration the time from establishment to the last packet. It is accurate to one kernel tick (1 to 10 ms) if
     *     the connection ended with a FIN or RST, and otherwise to one second
     * @param totals the traffic in each direction; zero unless statistics are enabled
     */
    record Closed(Instant time, Connection connection, Duration duration, Flow.Totals totals, Ending ending)
            implements FlowEvent {}

    enum Ending {
        /** Both sides sent a TCP FIN. */
        FIN,
        /** One side sent a TCP RST. */
        RESET,
        /** No packet arrived within the idle timeout. UDP flows normally end this way. */
        TIMEOUT,
        /** An operator deleted the connection. */
        DELETED
    }
}
