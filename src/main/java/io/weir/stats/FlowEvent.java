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
     * The connection that an event refers to.
     *
     * @param proxy the proxy's name; empty if the proxy was removed before the event was read
     * @param target the target; empty if it was removed before the event was read
     * @param splice the connection's TCP sequence offset and window scales; present only with SNI routing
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
     * A connection was established. For UDP, this takes two datagrams.
     *
     * @param handshake the time from SYN to SYN-ACK; empty for UDP, after a retransmitted SYN, or if this node did not
     *     see the handshake
     * @param promoted whether the connection was taken over from a peer
     * @param age the time since it was established
     */
    record Opened(Instant time, Connection connection, Optional<Duration> handshake, boolean promoted, Duration age)
            implements FlowEvent {

        public Opened(Instant time, Connection connection, Optional<Duration> handshake) {
            this(time, connection, handshake, false, Duration.ZERO);
        }
    }

    /**
     * The connection has ended and was removed from the flow table.
     *
     * @param duration the time from the handshake to the last packet; accurate to 10 ms after a FIN or RST, and
     *     otherwise to a second
     * @param totals zero unless statistics are enabled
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
