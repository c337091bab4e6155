// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.BOTH_ENDS_SEE_CLOSE;

import io.weir.system.Connection.Kind;
import io.weir.system.Traffic.PreparedConnection;
import java.time.Duration;
import java.util.List;

/**
 * Moves the VIPs to the other node and back, while the first node still has the flows of closed connections. In
 * between, the clients reconnect from the ports of those connections.
 */
record QuickFailback(Site site, Traffic traffic) {

    private static final Duration CONNECTION_TIMEOUT = Duration.ofSeconds(10);

    void run() {
        List<Connection> closed = openAndClose();
        NodeEvents nodeEvents = new NodeEvents(site, site.history);
        nodeEvents.standby(_ -> {
            // The checker tolerates the loss of a connection that opens shortly after or before a move.
            ScenarioRunner.letTrafficRun();
            closed.forEach(old -> traffic.prepare(old.plan.withKind(Kind.LONG), old.port)
                    .orElseThrow(() -> BOTH_ENDS_SEE_CLOSE.violated(old + "; its port is still in use"))
                    .start());
            ScenarioRunner.letTrafficRun();
        });
        site.awaitSync();
        nodeEvents.standby(false);
    }

    private List<Connection> openAndClose() {
        List<PreparedConnection> clients = site.scenario.services().stream()
                .filter(service -> service.has(Feature.REUSED_PORTS))
                .flatMap(service ->
                        Address.CLIENTS.stream().map(client -> traffic.plan(service, Kind.SERVER_CLOSES, client)))
                .flatMap(plan -> traffic.prepare(plan).stream())
                .toList();
        clients.forEach(client -> traffic.reservePort(client.connection()));
        List<Connection> connections =
                clients.stream().map(PreparedConnection::start).toList();
        BOTH_ENDS_SEE_CLOSE.await(
                CONNECTION_TIMEOUT,
                () -> connections.stream()
                        .filter(Connection::isOpen)
                        .map(Connection::toString)
                        .findFirst());
        return connections;
    }
}
