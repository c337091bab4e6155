// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.COUNTS_MATCH;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.system.Connection.Kind;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Checks that Weir's connection counts match the number of open sockets on the servers. */
final class ConnectionCountCheck {

    /** How long to wait for the connection counts to match. They are slow to settle after a failover. */
    static final Duration SETTLE_TIMEOUT = Duration.ofSeconds(25);

    private ConnectionCountCheck() {}

    static void awaitMatch(Site site) {
        awaitMatch(site, Duration.ZERO);
    }

    /** Like {@link #awaitMatch(Site)}, but the nodes take over a dead peer's flows only after this delay. */
    static void awaitMatch(Site site, Duration takeoverDelay) {
        COUNTS_MATCH.await(SETTLE_TIMEOUT.plus(takeoverDelay), () -> {
            abortLost(site.history);
            List<JsonNode> rows = site.nodes.stream()
                    .filter(Node::isPowered)
                    .flatMap(node -> node.get("traffic").path("targets").valueStream())
                    .toList();
            return site.history
                    .connections()
                    .filter(connection ->
                            connection.isOpenAtServer() && rows.stream().noneMatch(row -> belongsTo(connection, row)))
                    .map(connection -> connection + "; no node reports its target")
                    .findFirst()
                    .or(() -> rows.stream()
                            .flatMap(row -> mismatch(site, row, rows).stream())
                            .findFirst());
        });
    }

    /** In an active/standby cluster, waits until the active node counts these connections. */
    static void awaitTakeover(Site site, List<Connection> connections) {
        if (site.steering.usesAllNodes()) {
            return;
        }
        Node node = site.steering.activeNode();
        COUNTS_MATCH.await(
                SETTLE_TIMEOUT,
                () -> node.get("traffic")
                        .path("targets")
                        .valueStream()
                        .filter(row -> row.at("/volume/open").asLong() < minCount(site, connections, row))
                        .map(row ->
                                row.path("proxy-name").asText() + ": " + node + " counts too few connections: " + row)
                        .findFirst());
    }

    private static long minCount(Site site, List<Connection> connections, JsonNode row) {
        return connections.stream()
                .filter(connection -> belongsTo(connection, row))
                .filter(connection -> connection.isOpenAtServer() && mustBeCounted(site.history, connection))
                .count();
    }

    private static Optional<String> mismatch(Site site, JsonNode row, List<JsonNode> rows) {
        List<Long> counts = rows.stream()
                .filter(other -> other.path("proxy-name").equals(row.path("proxy-name"))
                        && other.path("target-id").equals(row.path("target-id")))
                .map(other -> other.at("/volume/open").asLong())
                .toList();
        List<Connection> connections = site.history
                .connections()
                .filter(connection -> belongsTo(connection, row))
                .toList();
        long sockets = connections.stream().filter(Connection::isOpenAtServer).count();
        long min = minCount(site, connections, row);
        long max = connections.stream()
                .mapToLong(connection -> maxCount(site, connection))
                .sum();
        long total = counts.stream().mapToLong(Long::longValue).sum();
        // In an active/standby cluster, a correct total is not enough. The active node enforces the connection limits,
        // so its own count must include every open connection.
        long activeNodeCount = site.steering.usesAllNodes() || counts.size() < site.nodes.size()
                ? total
                : counts.get(site.steering.activeNode().index);
        return Violation.unless(
                min <= activeNodeCount && total <= max,
                "%s: the nodes count %s open connections to %s, which has %d sockets"
                        .formatted(
                                row.path("proxy-name").asText(),
                                counts,
                                row.path("target-id").asText(),
                                sockets));
    }

    /** Whether the connection has the same proxy and target as this row of an admin API response. */
    static boolean belongsTo(Connection connection, JsonNode row) {
        Connection.Plan plan = connection.plan;
        return connection.server != Connection.NO_SERVER
                && plan.proxy().equals(row.path("proxy-name").asText())
                && plan.service()
                        .targetId(plan.proxy(), connection.server, plan.targetFamily())
                        .equals(row.path("target-id").asText());
    }

    /**
     * Whether Weir must count this connection as open. Returns false in three cases: a fault may have broken the
     * connection, its idle timeout has expired, or it is half-closed in direct server return mode.
     */
    static boolean mustBeCounted(History history, Connection connection) {
        return !history.mayBeLost(connection)
                && !connection.isDueForIdleReset(history.now())
                && !(connection.plan.service().has(Feature.DSR) && connection.plan.kind() == Kind.HALF_CLOSED);
    }

    private static int maxCount(Site site, Connection connection) {
        if (!connection.isOpenAtServer()) {
            return endedUnseen(connection) ? 1 : 0;
        }
        // A connection that passes through two nodes may be counted by both.
        Service service = connection.plan.service();
        return service.has(Feature.BGP) && service.has(Feature.FULL_NAT) || service.isOnNode(connection.server) ? 2 : 1;
    }

    /** Whether the connection ended without Weir noticing. In direct server return, a server's RST bypasses Weir. */
    private static boolean endedUnseen(Connection connection) {
        return connection.plan.service().has(Feature.DSR)
                && connection.plan.kind() != Kind.UDP
                && connection.failure.isPresent();
    }

    /**
     * Whether any connection to this target has ended without Weir noticing. Weir may still count such a connection as
     * open.
     */
    static boolean mayBeCounted(Site site, JsonNode row) {
        return site.history.connections().anyMatch(connection -> belongsTo(connection, row) && endedUnseen(connection));
    }

    /**
     * Aborts the open connections that an injected event may have broken. Otherwise a socket could keep waiting for a
     * remote end that is gone.
     */
    static void abortLost(History history) {
        history.connections()
                .filter(connection -> connection.isOpen() && history.mayBeLost(connection))
                .forEach(Connection::abort);
    }
}
