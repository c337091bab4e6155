// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.HASHED_PERSISTENCE;
import static io.weir.system.Feature.PER_DATAGRAM;
import static io.weir.system.Feature.STORED_PERSISTENCE;
import static io.weir.system.Violation.Invariant.BOTH_ENDS_SEE_CLOSE;
import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.system.Connection.Kind;
import io.weir.system.Connection.Plan;
import io.weir.system.History.Rule;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Loads the servers unevenly, and then requests a rebalance. Checks that:
 * <ul>
 * <li>the client and the server both notice each reset that a node reports
 * <li>no other connection breaks
 * <li>each server ends up with its share of the connections
 * </ul>
 */
final class RebalanceEvent {

    /** How many long-lived connections to add to each service. Must be below the targets' connection limit. */
    private static final int EXTRA_CONNECTIONS = 24;

    /** With fewer connections than this, a rebalance may have nothing to do. */
    private static final int MIN_CONNECTIONS_PER_NODE = 6;

    /** A rebalance may need several attempts, because other test traffic can disturb it. */
    private static final int MAX_ATTEMPTS = 10;

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final Site site;
    private final History history;
    private final Traffic traffic;
    private final Queue<Connection> extraConnections = new ConcurrentLinkedQueue<>();
    private final Set<Connection> resetConnections = ConcurrentHashMap.newKeySet();

    RebalanceEvent(Site site, Traffic traffic) {
        this.site = site;
        this.history = site.history;
        this.traffic = traffic;
    }

    void run() {
        List<Node> activeNodes = site.steering.usesAllNodes() ? site.nodes : List.of(site.steering.activeNode());
        for (Node node : activeNodes) {
            for (Service service : site.scenario.services()) {
                awaitPlanStatus(node, service, refusesRebalance(service) ? 409 : 200);
            }
        }
        // Skip services that cannot be rebalanced, such as those with only one primary server.
        List<Service> services = site.scenario.services().stream()
                .filter(service -> !refusesRebalance(service) && !service.isBackup(1))
                .toList();
        unbalance(services, site.scenario.affectedServer(Feature.REBALANCE));
        boolean needsResets = services.stream()
                .anyMatch(service -> countOpenExtras(service) >= MIN_CONNECTIONS_PER_NODE * activeNodes.size());

        History.Period resetPeriod = history.begin(Rule.MAY_END, resetConnections::contains);
        List<CompletableFuture<Void>> runs = services.stream()
                .flatMap(service -> service.proxies().stream()
                        .flatMap(proxy -> activeNodes.stream()
                                .map(node -> CompletableFuture.runAsync(
                                        () -> rebalance(node, service, proxy, MAX_ATTEMPTS),
                                        Thread::startVirtualThread))))
                .toList();
        runs.forEach(CompletableFuture::join);
        if (resetConnections.isEmpty() && needsResets) {
            throw OPERATIONS_SUCCEED.violated("no rebalance has reset a connection");
        }
        awaitClosed(resetConnections::stream);
        resetPeriod.end();
        resetConnections.stream()
                .filter(connection -> connection.plan.kind().isLongLived()
                        && connection.failure.isEmpty()
                        && !connection.finishRequested
                        && !history.mayBeLost(connection))
                .findFirst()
                .ifPresent(connection -> {
                    throw BOTH_ENDS_SEE_CLOSE.violated(
                            connection + "; it was reported as reset, but its client saw no RST");
                });
        extraConnections.forEach(connection -> connection.finishRequested = true);
    }

    private static boolean refusesRebalance(Service service) {
        return service.has(HASHED_PERSISTENCE) || service.has(STORED_PERSISTENCE) || service.has(PER_DATAGRAM);
    }

    /**
     * Polls the service's rebalance endpoint until it returns this HTTP status. The first requests may fail, because a
     * node refuses to plan a rebalance while a circuit breaker is half-open.
     */
    private static void awaitPlanStatus(Node node, Service service, int status) {
        OPERATIONS_SUCCEED.await(TIMEOUT, () -> {
            Node.Response response = node.request("GET", "proxies/" + service.name() + "/rebalance", Map.of());
            return Violation.unless(
                    response.status() == status,
                    service.name() + ": " + node + " responded to the plan request with " + response);
        });
    }

    /** Creates an uneven load: opens many connections, then closes the long-lived connections to one server. */
    private void unbalance(List<Service> services, int server) {
        history.log("close the connections to server " + server);
        for (Service service : services) {
            Plan template = Stream.generate(() -> traffic.plan(service, Kind.LONG, Address.CLIENTS.getFirst()))
                    .filter(plan -> !plan.isDenied() && plan.route() == Service.Route.DEFAULT)
                    .findFirst()
                    .orElseThrow();
            for (int i = 0; i < EXTRA_CONNECTIONS; i++) {
                openLongLived(template);
            }
        }
        OPERATIONS_SUCCEED.await(
                TIMEOUT,
                () -> extraConnections.stream()
                        .filter(connection -> connection.isOpenAtClient() && !connection.wasServed())
                        .map(Connection::toString)
                        .findFirst());
        List<Connection> toClose = history.connections()
                .filter(connection -> services.contains(connection.plan.service())
                        && connection.server == server
                        && connection.plan.kind().isLongLived())
                .toList();
        toClose.forEach(connection -> connection.finishRequested = true);
        awaitClosed(toClose::stream);
    }

    /** Counts the connections that {@link #unbalance} opened for this service and that are still open. */
    private long countOpenExtras(Service service) {
        return extraConnections.stream()
                .filter(connection -> connection.plan.service().equals(service) && connection.isOpenAtClient())
                .count();
    }

    private void openLongLived(Plan plan) {
        traffic.prepare(new Plan(
                        plan.service(),
                        plan.proxy(),
                        plan.port(),
                        plan.family(),
                        plan.client(),
                        Kind.LONG,
                        plan.opening(),
                        plan.isBlocked()))
                .ifPresent(prepared -> extraConnections.add(prepared.start()));
    }

    private void rebalance(Node node, Service service, String proxy, int attemptsLeft) {
        double startedAt = history.now();
        List<Connection> resetByThisRun = new CopyOnWriteArrayList<>();
        int[] addedCount = {0};
        JsonNode finalReport = node.stream("proxies/" + proxy + "/rebalance", report -> {
            for (JsonNode client : report.path("clients")) {
                int port = Integer.parseInt(client.asText().replaceAll(".*:", ""));
                Connection connection = history.latestFromPort(port)
                        .orElseThrow(
                                () -> OPERATIONS_SUCCEED.violated(proxy + ": an unknown client was reset: " + client));
                resetByThisRun.add(connection);
                resetConnections.add(connection);
                openLongLived(connection.plan);
            }
            // After resetting connections, a rebalance waits for the clients to reconnect. If it is still waiting, open
            // one more connection so that it can continue.
            boolean isWaiting = report.path("status").asText().equals("running")
                    && report.path("clients").isEmpty();
            if (isWaiting && !resetByThisRun.isEmpty() && addedCount[0] < EXTRA_CONNECTIONS) {
                openLongLived(resetByThisRun.get(addedCount[0]++ % resetByThisRun.size()).plan);
            }
        });
        history.log(node + " rebalances " + proxy + ": "
                + finalReport.path("message").asText());
        RebalanceResult outcome = new RebalanceResult(site.configuration(), service, proxy, finalReport);
        outcome.findError(resetByThisRun, openSince(startedAt, proxy)).ifPresent(error -> {
            throw OPERATIONS_SUCCEED.violated(proxy + ": " + error + " in the rebalance " + finalReport);
        });
        if (outcome.isBalanced()) {
            return;
        }
        if (attemptsLeft == 1) {
            throw OPERATIONS_SUCCEED.violated(
                    proxy + ": still unbalanced after " + MAX_ATTEMPTS + " rebalances: " + finalReport);
        }
        rebalance(node, service, proxy, attemptsLeft - 1);
    }

    /** Returns the test connections that were established before {@code time} and are still open. */
    private List<Connection> openSince(double time, String proxy) {
        return extraConnections.stream()
                // A node counts only the connections that pass through it. So keep only the connections that are
                // certain to pass through the VRRP master.
                .filter(connection -> !site.steering.usesAllNodes()
                        && site.nodeOf(connection.plan.client()).isEmpty())
                .filter(connection -> connection.plan.proxy().equals(proxy) && connection.servedAt < time)
                .filter(connection -> connection.isOpenAtClient()
                        && !connection.finishRequested
                        && !resetConnections.contains(connection))
                .toList();
    }

    private void awaitClosed(Supplier<Stream<Connection>> connections) {
        BOTH_ENDS_SEE_CLOSE.await(
                TIMEOUT,
                () -> connections
                        .get()
                        .filter(connection -> connection.isOpen() && !history.mayBeLost(connection))
                        .map(connection -> connection + "; it is still open at the "
                                + (connection.isOpenAtClient() ? "client" : "server"))
                        .findFirst());
    }
}
