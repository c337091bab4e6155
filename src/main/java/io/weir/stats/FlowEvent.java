package io.weir.stats;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/** An established or ended connection. */
public sealed interface FlowEvent {

    /** The time when it was established, or of its last packet. */
    Instant time();

    Connection connection();

    /**
     * The connection of the event.
     *
     * @param proxy empty if the proxy was removed before the event was read
     * @param target empty if the target was removed before the event was read
     * @param splice present if it came through a listener with SNI routes, which read its hello
     */
    record Connection(
            Protocol protocol,
            Flow.Peer client,
            Flow.Peer vip,
            Optional<String> proxy,
            Optional<Endpoint> target,
            Optional<Flow.Splice> splice) {

        /** A connection that is not spliced. */
        public Connection(
                Protocol protocol, Flow.Peer client, Flow.Peer vip, Optional<String> proxy, Optional<Endpoint> target) {
            this(protocol, client, vip, proxy, target, Optional.empty());
        }

        /** Where the connection goes: the target, on the port that the client asked for unless it has its own. */
        public Optional<Endpoint> place() {
            return target.map(known -> known.orPort(vip.port()));
        }
    }

    /**
     * The connection was established: TCP after its handshake, UDP after the second datagram.
     *
     * @param handshake time from the client's SYN to the target's answer, in microseconds; empty for UDP, for a
     *     retransmitted SYN, and for a connection that was picked up
     * @param promoted whether the connection is not new but was taken over from a peer
     * @param age time since it was established, on whichever node
     */
    record Opened(Instant time, Connection connection, Optional<Duration> handshake, boolean promoted, Duration age)
            implements FlowEvent {

        /** Creates the event of a new connection. */
        public Opened(Instant time, Connection connection, Optional<Duration> handshake) {
            this(time, connection, handshake, false, Duration.ZERO);
        }
    }

    /**
     * The connection ended. The event comes when the data path removes the connection, which is one timeout after the
     * last packet.
     *
     * @param duration from its establishment to its last packet, with the precision of the kernel's clock (1 to 10 ms)
     * @param totals traffic in each direction; zeros unless totals are kept
     */
    record Closed(Instant time, Connection connection, Duration duration, Flow.Totals totals, Ending ending)
            implements FlowEvent {}

    /** How a connection ended. */
    enum Ending {
        /** TCP: FIN both ways. */
        FIN,
        /** TCP: RST from either side. */
        RESET,
        /** No packet for the length of the timeout. The only regular end of UDP. */
        TIMEOUT,
        /** An operator deleted the connection. */
        DELETED
    }
}
