// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.BOTH_ENDS_SEE_CLOSE;
import static io.weir.system.Violation.Invariant.COUNTS_MATCH;
import static io.weir.system.Violation.Invariant.NEW_CONNECTIONS_SUCCEED;

import io.weir.system.Connection.Kind;
import io.weir.system.Traffic.PreparedConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Closes replicated connections while the master cannot replicate, and leaves both ends in TIME-WAIT. The server closes
 * first. Then the client reconnects from the same port, reaches another server, and closes first. Both ends answer the
 * next master's keepalive probes as if the first connection were still open.
 */
final class UnseenCloses {

    private static final Duration CONNECTION_TIMEOUT = Duration.ofSeconds(10);

    /** The 70 s until Weir probes again ({@code bpf/flow/probe.h}), plus the time that any count may take to settle. */
    private static final Duration LAST_PROBE_TIMEOUT = ConnectionCountCheck.SETTLE_TIMEOUT.plusSeconds(70);

    /** Enough connections that some client reaches another server, even if other traffic advances the round robin. */
    private static final int CONNECTIONS_PER_CLIENT = 5;

    private final Site site;
    private final Traffic traffic;
    private final List<Connection> connections;

    /** Opens connections to the services whose clients reuse ports, and waits until the connections are replicated. */
    UnseenCloses(Site site, Traffic traffic) {
        this.site = site;
        this.traffic = traffic;
        this.connections = site.scenario.services().stream()
                .filter(service -> service.has(Feature.REUSED_PORTS) && !service.has(Feature.MAX_CONNECTIONS))
                .flatMap(this::plans)
                .filter(plan -> !plan.isDenied())
                .flatMap(plan -> traffic.prepare(plan).stream())
                .map(PreparedConnection::start)
                .toList();
        NEW_CONNECTIONS_SUCCEED.await(
                CONNECTION_TIMEOUT, () -> describeFirst(connections, connection -> !connection.wasServed()));
        site.awaitSync();
    }

    private Stream<Connection.Plan> plans(Service service) {
        return Address.CLIENTS.stream()
                .flatMap(client -> Stream.generate(() -> traffic.plan(service, Kind.LONG, client))
                        .limit(CONNECTIONS_PER_CLIENT));
    }

    /** Call this after the master's process has been killed. */
    void closeAndReconnect() {
        for (Connection connection : connections) {
            connection.serverClosesFirst = true;
            connection.finishRequested = true;
        }
        BOTH_ENDS_SEE_CLOSE.await(CONNECTION_TIMEOUT, () -> describeFirst(connections, Connection::isOpen));
        List<Connection> reconnections = new ArrayList<>();
        // In the same order, round robin could send every client to its previous server.
        for (Connection old : connections.reversed()) {
            // The old socket keeps its port until the server has acknowledged the client's FIN.
            BOTH_ENDS_SEE_CLOSE.await(CONNECTION_TIMEOUT, () -> {
                Optional<PreparedConnection> client = traffic.prepare(old.plan.withKind(Kind.CLIENT_CLOSES), old.port);
                client.map(PreparedConnection::start).ifPresent(reconnections::add);
                return Violation.unless(client.isPresent(), old + "; its port is still in use");
            });
        }
        BOTH_ENDS_SEE_CLOSE.await(CONNECTION_TIMEOUT, () -> describeFirst(reconnections, Connection::isOpen));
    }

    /**
     * Waits until no node lists a port as open that a client has reused and then closed. That includes the ports of the
     * random traffic, which can leave both ends in TIME-WAIT too.
     */
    void awaitUncounted() {
        List<Connection> closed = site.history
                .connections()
                .filter(connection -> connection.port != connection.id && connection.plan.kind() == Kind.CLIENT_CLOSES)
                .filter(connection -> !connection.isOpen() && connection.failure.isEmpty())
                .toList();
        COUNTS_MATCH.await(
                LAST_PROBE_TIMEOUT,
                () -> site.findProblem(node -> {
                    Set<String> openClients = openClients(node);
                    return describeFirst(closed, connection -> openClients.contains(connection.clientEndpoint()))
                            .map(connection -> connection + "; its port is still listed as open");
                }));
    }

    /**
     * Counts the connections that had both ends in TIME-WAIT. A reconnection to the same server does not count, because
     * it ends that server's TIME-WAIT.
     */
    static long countInTimeWait(History history) {
        return history.connections()
                .filter(old -> old.serverClosesFirst)
                .filter(old -> history.connections()
                        .anyMatch(next -> next.port == old.port && next.wasServed() && next.server != old.server))
                .count();
    }

    private static Set<String> openClients(Node node) {
        return node.get("connections?protocol=tcp&state=established&limit=1000")
                .path("connections")
                .valueStream()
                .map(flow -> flow.path("client").asText())
                .collect(Collectors.toSet());
    }

    private static Optional<String> describeFirst(List<Connection> connections, Predicate<Connection> isWrong) {
        return connections.stream().filter(isWrong).map(Connection::toString).findFirst();
    }
}
