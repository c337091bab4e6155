// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.HASHED_PERSISTENCE;
import static io.weir.system.Feature.PER_DATAGRAM;
import static io.weir.system.Feature.STORED_PERSISTENCE;
import static io.weir.system.Violation.Invariant.BOTH_ENDS_LEARN;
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
    private static final int EXTRA = 24;

    /**
     * A service needs this many connections per node before the test expects a rebalance to reset any. Weir tolerates
     * an imbalance of one connection, so a service with very few connections may already count as balanced.
     */
    private static final int ENOUGH = 6;

    /**
     * The maximum number of attempts to rebalance a proxy. An attempt can fail for two reasons. First, Weir stops a
     * rebalance when a handshake fails, which an earlier step of the test can cause. Second, the background traffic can
     * change the servers' connection counts during the rebalance.
     */
    private static final int TRIES = 10;

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final Site site;
    private final History history;
    private final Traffic traffic;
    private final Queue<Connection> extra = new ConcurrentLinkedQueue<>();
    private final Set<Connection> reset = ConcurrentHashMap.newKeySet();

    RebalanceEvent(Site site, Traffic traffic) {
        this.site = site;
        this.history = site.history;
        this.traffic = traffic;
    }

    void happen() {
        List<Node> active = site.steering.usesAllNodes() ? site.nodes : List.of(site.steering.active());
        for (Node node : active) {
            for (Service service : site.scenario.services()) {
                awaitPlanStatus(node, service, isRefused(service) ? 409 : 200);
            }
        }
        // Rebalancing needs at least two primary servers. If the second server (index 1) is a backup, the service has
        // only one primary, so skip it.
        List<Service> services = site.scenario.services().stream()
                .filter(service -> !isRefused(service) && !service.isBackup(1))
                .toList();
        unbalance(services, site.scenario.victim(Feature.REBALANCE));
        boolean needsResets = services.stream().anyMatch(service -> remaining(service) >= ENOUGH * active.size());

        History.Period ending = history.begin(Rule.MAY_END, reset::contains);
        List<CompletableFuture<Void>> runs = services.stream()
                .flatMap(service -> service.proxies().stream()
                        .flatMap(proxy -> active.stream()
                                .map(node -> CompletableFuture.runAsync(
                                        () -> rebalance(node, service, proxy, TRIES), Thread::startVirtualThread))))
                .toList();
        runs.forEach(CompletableFuture::join);
        if (reset.isEmpty() && needsResets) {
            throw OPERATIONS_SUCCEED.violated("no rebalance has reset a connection");
        }
        awaitEnd(reset::stream);
        ending.end();
        reset.stream()
                .filter(one -> one.plan.kind().isLasting()
                        && one.failure.isEmpty()
                        && !one.finishing
                        && !history.mayBeLost(one))
                .findFirst()
                .ifPresent(one -> {
                    throw BOTH_ENDS_LEARN.violated(one + "; it was reported as reset, but its client saw no RST");
                });
        extra.forEach(one -> one.finishing = true);
    }

    private static boolean isRefused(Service service) {
        return service.has(HASHED_PERSISTENCE) || service.has(STORED_PERSISTENCE) || service.has(PER_DATAGRAM);
    }

    /**
     * Requests the service's rebalance plan until the node answers with this HTTP status. Retries are needed because a
     * node refuses the request for as long as a target's circuit breaker is half-open.
     */
    private static void awaitPlanStatus(Node node, Service service, int status) {
        OPERATIONS_SUCCEED.await(TIMEOUT, () -> {
            Node.Answer answer = node.request("GET", "proxies/" + service.name() + "/rebalance", Map.of());
            return Violation.unless(answer.status() == status, service.name() + ": " + node + " responded to the plan request with " + answer);
        });
    }

    /** Opens many connections, and then closes those of one server. */
    private void unbalance(List<Service> services, int server) {
        history.log("close the connections to server " + server);
        for (Service service : services) {
            Plan any = Stream.generate(() -> traffic.plan(service, Kind.LONG, Address.CLIENTS.getFirst()))
                    .filter(plan -> !plan.isDenied() && plan.route() == Service.Route.DEFAULT)
                    .findFirst()
                    .orElseThrow();
            for (int i = 0; i < EXTRA; i++) {
                openLike(any);
            }
        }
        OPERATIONS_SUCCEED.await(
                TIMEOUT,
                () -> extra.stream()
                        .filter(one -> one.isOpenAtClient() && !one.wasServed())
                        .map(Connection::toString)
                        .findFirst());
        List<Connection> leaving = history.connections()
                .filter(one -> services.contains(one.plan.service())
                        && one.server == server
                        && one.plan.kind().isLasting())
                .toList();
        leaving.forEach(one -> one.finishing = true);
        awaitEnd(leaving::stream);
    }

    /** Counts the connections that {@link #unbalance} opened for this service and that are still open. */
    private long remaining(Service service) {
        return extra.stream()
                .filter(one -> one.plan.service().equals(service) && one.isOpenAtClient())
                .count();
    }

    private void openLike(Plan plan) {
        traffic.prepare(new Plan(
                        plan.service(),
                        plan.proxy(),
                        plan.port(),
                        plan.family(),
                        plan.client(),
                        Kind.LONG,
                        plan.opening(),
                        plan.isBlocked()))
                .ifPresent(prepared -> extra.add(prepared.start()));
    }

    private void rebalance(Node node, Service service, String proxy, int tries) {
        double began = history.now();
        List<Connection> own = new CopyOnWriteArrayList<>();
        int[] added = {0};
        JsonNode result = node.stream("proxies/" + proxy + "/rebalance", report -> {
            for (JsonNode client : report.path("clients")) {
                int port = Integer.parseInt(client.asText().replaceAll(".*:", ""));
                Connection one = history.connection(port)
                        .orElseThrow(
                                () -> OPERATIONS_SUCCEED.violated(proxy + ": an unknown client was reset: " + client));
                own.add(one);
                reset.add(one);
                openLike(one.plan);
            }
            // After resetting a connection, the node waits for the client to reconnect. That may never happen here,
            // because a test client can finish or move to another node. So open a connection in the client's place, or
            // the rebalance would time out.
            boolean isWaiting = report.path("status").asText().equals("running")
                    && report.path("clients").isEmpty();
            if (isWaiting && !own.isEmpty() && added[0] < EXTRA) {
                openLike(own.get(added[0]++ % own.size()).plan);
            }
        });
        history.log(
                node + " rebalances " + proxy + ": " + result.path("message").asText());
        RebalanceResult checked = new RebalanceResult(site.configuration(), service, proxy, result);
        checked.error(own, keptSince(began, proxy)).ifPresent(error -> {
            throw OPERATIONS_SUCCEED.violated(proxy + ": " + error + " in the rebalance " + result);
        });
        if (checked.isBalanced()) {
            return;
        }
        if (tries == 1) {
            throw OPERATIONS_SUCCEED.violated(proxy + ": still unbalanced after " + TRIES + " rebalances: " + result);
        }
        rebalance(node, service, proxy, tries - 1);
    }

    /**
     * Returns the connections to {@code proxy} that this test step opened before {@code time} and that are still open.
     *
     * <p>Only connections that are sure to pass through the VRRP master count. This excludes clients that run on a load
     * balancer node, as they may bypass the master. In a BGP scenario there is no master, so the result is empty.
     */
    private List<Connection> keptSince(double time, String proxy) {
        return extra.stream()
                .filter(one -> !site.steering.usesAllNodes()
                        && site.nodeOf(one.plan.client()).isEmpty())
                .filter(one -> one.plan.proxy().equals(proxy) && one.served < time)
                .filter(one -> one.isOpenAtClient() && !one.finishing && !reset.contains(one))
                .toList();
    }

    private void awaitEnd(Supplier<Stream<Connection>> connections) {
        BOTH_ENDS_LEARN.await(
                TIMEOUT,
                () -> connections
                        .get()
                        .filter(one -> one.isOpen() && !history.mayBeLost(one))
                        .map(one -> one + "; it is still open at the " + (one.isOpenAtClient() ? "client" : "server"))
                        .findFirst());
    }
}
