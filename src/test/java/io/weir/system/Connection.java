// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.system.Address.Family;
import io.weir.system.Service.Route;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * One TCP connection or UDP flow: what the test intends to do, and what the sockets at both ends observed. Times are in
 * seconds since the scenario began.
 */
final class Connection {

    static final double NEVER = Double.POSITIVE_INFINITY;
    static final int NO_SERVER = -1;

    enum Kind {
        CLIENT_CLOSES,
        CLIENT_RESETS,
        SERVER_CLOSES,
        SERVER_RESETS,
        /** The connection exchanges data until the test ends it. */
        LONG,
        /** The connection stays idle until the test ends it. */
        IDLE,
        /** The client sends its FIN, and the server continues to send. */
        HALF_CLOSED,
        UDP;

        boolean isLongLived() {
            return this == LONG || this == IDLE || this == HALF_CLOSED;
        }
    }

    /** How a client starts its connection. */
    enum Opening {
        PLAIN,
        ROUTED_NAME,
        OTHER_NAME,
        /** The client sends nothing and waits for the server's greeting, while the proxy waits for a ClientHello. */
        SILENT;

        Optional<String> serverName() {
            return switch (this) {
                case ROUTED_NAME -> Optional.of(Service.ROUTED_NAME);
                case OTHER_NAME -> Optional.of("other.test");
                case PLAIN, SILENT -> Optional.empty();
            };
        }
    }

    /**
     * Describes the connection that a client is to open.
     *
     * @param port the destination port on the VIP
     * @param isBlocked whether an access list denies the client at this time
     */
    record Plan(
            Service service,
            String proxy,
            int port,
            Family family,
            Address client,
            Kind kind,
            Opening opening,
            boolean isBlocked) {

        /** Returns the client's address as Weir sees it. For a client behind NAT, this is the translated address. */
        Address sourceAddress() {
            return service.visibleAddress(client);
        }

        InetSocketAddress vip() {
            return new InetSocketAddress(service.vip().inet(family), port);
        }

        Plan withKind(Kind otherKind) {
            return new Plan(service, proxy, port, family, client, otherKind, opening, isBlocked);
        }

        Family targetFamily() {
            return service.targetFamily(family);
        }

        boolean isPerDatagram() {
            return kind == Kind.UDP && service.has(Feature.PER_DATAGRAM);
        }

        boolean isDenied() {
            return isBlocked || service.features().stream().anyMatch(feature -> feature.refuses(this));
        }

        Route route() {
            if (opening == Opening.ROUTED_NAME) {
                return Route.BY_NAME;
            }
            return client.equals(Address.ROUTED_CLIENT) ? Route.BY_SOURCE : Route.DEFAULT;
        }
    }

    final Plan plan;

    /** Identifies the connection within a scenario run. */
    final int id;

    /** The client's source port. It equals the id, unless the connection reuses an earlier connection's port. */
    final int port;

    final double startedAt;

    // The client's thread writes the following fields.
    volatile double servedAt = NEVER;
    volatile double clientEndedAt = NEVER;
    volatile Optional<String> failure = Optional.empty();
    volatile boolean timedOut;
    volatile boolean wasReset;

    /** When the client sent its last successful request. The test measures idle time from this moment. */
    volatile double lastExchangeAt = NEVER;

    /** For a {@code :per-datagram} listener, this list has a separate record for each datagram that was answered. */
    final List<Connection> datagrams = new CopyOnWriteArrayList<>();

    // The server's thread writes the following fields.
    volatile int server = NO_SERVER;
    volatile Optional<InetSocketAddress> peer = Optional.empty();
    volatile Optional<ProxyHeader> header = Optional.empty();
    volatile double serverEndedAt = NEVER;
    volatile int bytesAfterFin;

    /** Maps a server's index to the source address that the server last saw on this UDP flow. */
    final Map<Integer, InetSocketAddress> datagramSources = new ConcurrentHashMap<>();

    /**
     * How many of this flow's datagrams the servers have received. If a request gets no answer, this count shows
     * whether the request or the answer was lost.
     */
    final AtomicInteger datagramsReceived = new AtomicInteger();

    /**
     * An error message if corrupt data was received. Corruption always fails the test, even during an injected fault.
     */
    volatile Optional<String> corruption = Optional.empty();

    /** Tells a long-lived connection to do a last exchange and close. */
    volatile boolean finishRequested;

    /** Makes the server close first when a LONG or IDLE connection finishes. */
    volatile boolean serverClosesFirst;

    volatile boolean aborted;
    final List<Socket> sockets = new CopyOnWriteArrayList<>();

    Connection(Plan plan, int id, double startedAt) {
        this(plan, id, id, startedAt);
    }

    Connection(Plan plan, int id, int port, double startedAt) {
        this.port = port;
        this.plan = plan;
        this.id = id;
        this.startedAt = startedAt;
    }

    /** Returns the client's address and port as Weir lists them. */
    String clientEndpoint() {
        return plan.sourceAddress().withPort(plan.family(), port);
    }

    boolean belongsTo(Service service, int serverIndex) {
        return plan.service() == service && server == serverIndex;
    }

    boolean wasServed() {
        return servedAt != NEVER;
    }

    boolean isOpenAtClient() {
        return clientEndedAt == NEVER;
    }

    boolean isOpenAtServer() {
        return plan.kind() != Kind.UDP && server != NO_SERVER && serverEndedAt == NEVER;
    }

    boolean isOpen() {
        return isOpenAtClient() || isOpenAtServer();
    }

    /** Whether {@code :on-idle :reset} may end this connection at the given time. */
    boolean isDueForIdleReset(double time) {
        return plan.kind() == Kind.IDLE
                && plan.service().has(Feature.RESET_IDLE)
                && time >= lastExchangeAt + Configuration.IDLE_TIMEOUT_SEC;
    }

    void addDatagram(double sentAt, double repliedAt, int serverIndex) {
        Connection datagram = new Connection(plan, id, sentAt);
        datagram.servedAt = repliedAt;
        datagram.clientEndedAt = repliedAt;
        datagram.server = serverIndex;
        datagram.peer = Optional.of(datagramSources.get(serverIndex));
        datagrams.add(datagram);
    }

    /** Resets both ends now, instead of waiting for their timeouts. */
    void abort() {
        aborted = true;
        finishRequested = true;
        sockets.forEach(Connection::reset);
    }

    /** Resets the client's TCP socket. That socket is first in the list, because it is created before the server's. */
    void resetClient() {
        sockets.stream().findFirst().ifPresent(Connection::reset);
    }

    static void reset(Socket socket) {
        try (socket) {
            socket.setSoLinger(true, 0);
        } catch (IOException closed) {
            // The socket is already closed.
        }
    }

    @Override
    public String toString() {
        return "%s: %s connection %s > %s (%s) began at %.1f s, %s%s"
                .formatted(
                        plan.proxy(),
                        plan.kind().name().toLowerCase(Locale.ROOT),
                        plan.client().withPort(plan.family(), port),
                        plan.service().vip().withPort(plan.family(), plan.port()),
                        plan.opening().name().toLowerCase(Locale.ROOT),
                        startedAt,
                        server == NO_SERVER ? "reached no server" : "reached server " + server,
                        failure.map(reason -> ", failed at %.1f s: %s".formatted(clientEndedAt, reason))
                                .orElse(""));
    }
}
