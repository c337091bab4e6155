// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.IDLE_CONNECTIONS_ARE_RESET;

import io.weir.flow.Replication;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** Checks that connections end at both the client and the server. */
final class CloseCheck {

    /** The maximum delay between the end of a connection's idle timeout and the RST that Weir then sends. */
    private static final int RESET_DELAY_SEC = 6;

    /** How long to wait for Weir to reset an idle connection, including a safety margin. */
    private static final Duration IDLE_RESET_TIMEOUT =
            Duration.ofSeconds(Configuration.IDLE_TIMEOUT_SEC + RESET_DELAY_SEC + 5);

    private CloseCheck() {}

    /** Waits for the connections that {@code :on-idle :reset} should have ended by now. */
    static void awaitOverdueIdleResets(Site site) {
        await(
                site,
                IDLE_CONNECTIONS_ARE_RESET,
                IDLE_RESET_TIMEOUT,
                connection -> connection.isDueForIdleReset(site.history.now() - RESET_DELAY_SEC)
                        && !site.history.mayBeLost(connection));
    }

    /**
     * Waits until {@code :on-idle :reset} has ended every idle connection, while a node is absent. That node's peers
     * may first wait for its return. Stop the traffic before calling this.
     */
    static void awaitAllIdleResets(Site site) {
        await(
                site,
                IDLE_CONNECTIONS_ARE_RESET,
                IDLE_RESET_TIMEOUT.plus(Replication.LEAVE_GRACE),
                connection -> connection.isDueForIdleReset(Connection.NEVER) && !site.history.mayBeLost(connection));
    }

    static void await(Site site, Violation.Invariant invariant, Duration timeout, Predicate<Connection> mustClose) {
        Supplier<Optional<Connection>> firstOpen = () -> site.history
                .connections()
                .filter(connection -> connection.isOpen() && mustClose.test(connection))
                .findFirst();
        try {
            invariant.await(
                    timeout,
                    () -> firstOpen
                            .get()
                            .map(connection -> connection + "; it is still open at the " + openEnds(connection)));
        } catch (Violation violation) {
            throw invariant.violated(violation.getMessage()
                    + firstOpen
                            .get()
                            .map(connection -> flowsOnNodes(site, connection))
                            .orElse(""));
        }
    }

    private static String openEnds(Connection connection) {
        if (connection.isOpenAtClient() && connection.isOpenAtServer()) {
            return "client and the server";
        }
        return connection.isOpenAtClient() ? "client" : "server";
    }

    /** Describes the flows that each node lists for the connection's client address and port. */
    private static String flowsOnNodes(Site site, Connection connection) {
        return site.nodes.stream()
                .map(node -> "; " + node + " " + listedFlows(node, connection.clientEndpoint()))
                .collect(Collectors.joining());
    }

    private static String listedFlows(Node node, String client) {
        try {
            return "lists "
                    + node.get("connections")
                            .path("connections")
                            .valueStream()
                            .filter(flow -> flow.path("client").asText().equals(client))
                            .toList();
        } catch (RuntimeException e) { // must not hide the violation that is being reported
            return "does not answer: " + e;
        }
    }
}
