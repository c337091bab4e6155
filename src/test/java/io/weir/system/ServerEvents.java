// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.HEALTH_CHECK;
import static io.weir.system.Feature.RESET_UNHEALTHY;
import static io.weir.system.Feature.RETRIES;
import static io.weir.system.Feature.REVISION;
import static io.weir.system.Feature.STORED_PERSISTENCE;
import static io.weir.system.Violation.Invariant.BOTH_ENDS_SEE_CLOSE;
import static io.weir.system.Violation.Invariant.DRAINS_COMPLETE;
import static io.weir.system.Violation.Invariant.NEW_CONNECTIONS_SUCCEED;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.system.Configuration.Version;
import io.weir.system.History.Period;
import io.weir.system.History.Rule;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Disrupts backend servers during a test, for example by crashing or draining them, and then puts them back in use.
 *
 * @param server the index of the server to disrupt. For example, 0 selects the first server of every service
 */
record ServerEvents(Site site, History history, int server) {

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(12);
    private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(30);

    /**
     * Makes the server fail.
     *
     * @param isCrash true to close all of the server's sockets; false to close only its listening sockets
     */
    void fail(boolean isCrash) {
        history.log("server " + server + (isCrash ? " dies" : " stops listening"));
        double failedAt = history.now();
        List<Connection> openConnections = established();
        Predicate<Service> endsConnections = service -> isCrash || service.has(RESET_UNHEALTHY);
        Period changePeriod = beginPoolChange();
        Period resetPeriod = allowConnectionsToEnd(endsConnections);
        // How long the test tolerates refused connections depends on the service:
        // - If it has retries: only while the server shuts down.
        // - If it has health checks: until they detect the failure.
        // - Otherwise: until the server returns.
        Period downPeriod = history.begin(
                Rule.MAY_BE_REFUSED,
                connection -> !connection.plan.service().has(HEALTH_CHECK) && !isRetried(connection));
        Period detectionPeriod = history.begin(Rule.MAY_BE_REFUSED, connection -> !isRetried(connection));
        history.during(Rule.MAY_BE_REFUSED, _ -> true, () -> {
            for (Service service : services()) {
                if (isCrash) {
                    site.server(service, server).close();
                } else {
                    site.server(service, server).stopListening();
                }
            }
        });
        services().stream()
                .filter(service -> service.has(HEALTH_CHECK))
                .forEach(service -> new PoolWaiter(site).awaitUnhealthy(service, server));
        detectionPeriod.end();
        awaitClosed(openConnections.stream().filter(connection -> isCrash || isResetWhenUnhealthy(connection)));
        ScenarioRunner.letTrafficRun();
        history.log("server " + server + " returns");
        services().forEach(service -> site.startServer(service, server));
        downPeriod.end();
        restore(changePeriod, resetPeriod);
        awaitServedOrRefused(failedAt);
    }

    /** A failed server may refuse a connection, but the client must learn of the refusal instead of hanging. */
    private void awaitServedOrRefused(double since) {
        List<Connection> connections = history.connections()
                .filter(connection -> connection.startedAt >= since && connection.plan.kind() != Connection.Kind.UDP)
                .toList();
        NEW_CONNECTIONS_SUCCEED.await(
                CLOSE_TIMEOUT,
                () -> connections.stream()
                        .filter(connection -> connection.isOpenAtClient() && !connection.wasServed())
                        .map(connection -> connection + "; it was neither served nor refused")
                        .findFirst());
    }

    private static boolean isRetried(Connection connection) {
        Service service = connection.plan.service();
        // A retry needs a second primary (non-backup) server. Server 0 is always a primary, so check server 1.
        boolean hasOtherServer = !service.isBackup(1);
        return service.has(RETRIES) && hasOtherServer && connection.plan.kind() != Connection.Kind.UDP;
    }

    void forceUnhealthy() {
        history.log("force server " + server + " unhealthy");
        disableTemporarily(() -> forceHealth("unhealthy"), () -> forceHealth("auto"));
    }

    private void forceHealth(String status) {
        forEachTarget((proxy, target) ->
                site.steering.activeNode().call("PUT", "health/" + proxy + "/" + target, Map.of("status", status)));
    }

    /** Removes the server from the configuration. Then adds the server back and changes the target weights. */
    void reconfigure() {
        disableTemporarily(() -> apply(Version.SERVER_REMOVED), () -> apply(Version.WEIGHTS_CHANGED));
    }

    private void apply(Version version) {
        history.log((site.scenario.has(REVISION) ? "revision " : "reload ") + version);
        site.apply(site.configuration().with(version));
        if (version != Version.SERVER_REMOVED) {
            new TargetFiles(site).awaitAllTargets();
        }
    }

    private void disableTemporarily(Runnable disable, Runnable enable) {
        List<Connection> openConnections = established();
        Predicate<Service> endsConnections = service -> service.has(RESET_UNHEALTHY);
        Period changePeriod = beginPoolChange();
        Period resetPeriod = allowConnectionsToEnd(endsConnections);
        history.during(Rule.MAY_BE_REFUSED, connection -> endsConnections.test(connection.plan.service()), () -> {
            disable.run();
            services().forEach(this::awaitOutOfService);
        });
        Period disabledPeriod = history.begin(Rule.FORBIDDEN, connection -> connection.server == server);
        awaitClosed(openConnections.stream().filter(this::isResetWhenUnhealthy));
        ScenarioRunner.letTrafficRun();
        disabledPeriod.end();
        history.log("server " + server + " is back in service");
        enable.run();
        restore(changePeriod, resetPeriod);
    }

    void deleteConnections() {
        history.log("delete the connections of server " + server);
        List<Connection> openConnections = established();
        Period resetPeriod = allowConnectionsToEnd(_ -> true);
        history.during(
                Rule.MAY_BE_REFUSED,
                _ -> true,
                () -> forEachTarget((proxy, target) -> site.nodes.forEach(
                        node -> node.call("DELETE", "connections?proxy=" + proxy + "&target=" + target, Map.of()))));
        resetPeriod.end();
        awaitClosed(openConnections.stream());
    }

    void drain() {
        drain(site.nodes.getLast(), () -> {});
    }

    /**
     * Starts the drain on the active node. That node then counts just before its peers do, so their reports are as old
     * as possible when the connections move.
     */
    void drainDuringFailover() {
        drain(site.steering.activeNode(), () -> {
            List<Connection> held = established();
            history.log("fail over with " + held.size() + " connections to the draining server");
            new NodeEvents(site, history).standby(false);
            ConnectionCountCheck.awaitTakeover(site, held);
            ScenarioRunner.letTrafficRun();
        });
    }

    private void drain(Node node, Runnable whileDraining) {
        history.log("drain server " + server);
        Period changePeriod = beginPoolChange();
        List<String> targets = services().stream()
                .flatMap(service ->
                        service.proxies().stream().flatMap(proxy -> service.targetIds(proxy, server).stream()))
                .distinct()
                .toList();
        List<Connection> openConnections = established();
        targets.forEach(target -> node.call("POST", "drains", Map.of("target", target, "timeout-ms", 600_000)));
        services().forEach(this::awaitOutOfService);
        Period drainPeriod = history.begin(
                Rule.FORBIDDEN,
                connection -> connection.server == server
                        && !connection.plan.service().has(STORED_PERSISTENCE));
        ScenarioRunner.letTrafficRun();
        whileDraining.run();
        // A completed drain stays completed, so this also detects a count that was 0 for only a moment.
        site.nodes.forEach(reporter -> requireDrainsPending(reporter, openConnections));

        history.log("disconnect the clients of the drained server");
        DRAINS_COMPLETE.await(DRAIN_TIMEOUT, () -> {
            disconnectClients(node);
            return node.get("drains")
                    .valueStream()
                    .filter(drain -> targets.contains(drain.path("target-id").asText()))
                    .filter(drain -> !drain.path("status").asText().equals("completed"))
                    .filter(drain -> !ConnectionCountCheck.mayBeCounted(site, drain))
                    .map(drain -> drain.path("proxy-name").asText() + ": the drain does not complete: " + drain)
                    .findFirst();
        });
        drainPeriod.end();
        history.log("undrain server " + server);
        targets.forEach(target -> node.call("DELETE", "drains/" + target, Map.of()));
        restore(changePeriod);
    }

    private void requireDrainsPending(Node node, List<Connection> openConnections) {
        for (JsonNode drain : node.get("drains")) {
            Optional<Connection> stillOpen = openConnections.stream()
                    .filter(connection -> connection.isOpenAtServer()
                            && ConnectionCountCheck.mustBeCounted(history, connection)
                            && ConnectionCountCheck.belongsTo(connection, drain))
                    .findFirst();
            if (stillOpen.isPresent() && drain.path("status").asText().equals("completed")) {
                throw DRAINS_COMPLETE.violated(
                        stillOpen.get() + " is open, but its drain is over on " + node + ": " + drain);
            }
        }
    }

    private void disconnectClients(Node node) {
        ConnectionCountCheck.abortLost(history);
        history.connections()
                .filter(connection -> connection.server == server)
                .forEach(connection -> connection.finishRequested = true);
        for (Service service : services()) {
            if (service.has(STORED_PERSISTENCE)) {
                service.targetFamilies()
                        .forEach(family -> node.call(
                                "DELETE",
                                "persistence?proxy=%s&server=%s"
                                        .formatted(
                                                service.name(),
                                                service.server(server).text(family)),
                                Map.of()));
            }
        }
    }

    /** The server's long-lived connections, except those that an earlier event may have broken. */
    private List<Connection> established() {
        return history.connections()
                .filter(connection ->
                        connection.server == server && connection.plan.kind().isLongLived())
                .filter(connection ->
                        connection.wasServed() && connection.isOpenAtClient() && !history.mayBeLost(connection))
                .toList();
    }

    private boolean isResetWhenUnhealthy(Connection connection) {
        return connection.plan.service().has(RESET_UNHEALTHY) && !history.mayBeLost(connection);
    }

    private void awaitClosed(Stream<Connection> closing) {
        List<Connection> connections = closing.toList();
        BOTH_ENDS_SEE_CLOSE.await(
                CLOSE_TIMEOUT,
                () -> connections.stream()
                        .filter(Connection::isOpen)
                        .map(connection -> connection + "; it is still open at the "
                                + (connection.isOpenAtClient() ? "client" : "server"))
                        .findFirst());
    }

    private Period beginPoolChange() {
        return history.begin(
                Rule.POOL_CHANGES,
                connection -> connection.server == server || !HistoryChecker.staysWhenOthersFail(connection));
    }

    private Period allowConnectionsToEnd(Predicate<Service> endsConnections) {
        return history.begin(
                Rule.MAY_END,
                connection -> connection.server == server
                        && (endsConnections.test(connection.plan.service())
                                || connection.plan.kind() == Connection.Kind.UDP));
    }

    private void awaitOutOfService(Service service) {
        new PoolWaiter(site).awaitOutOfService(service, server);
    }

    private void restore(Period... periods) {
        services().forEach(new PoolWaiter(site)::restore);
        List.of(periods).forEach(Period::end);
    }

    private List<Service> services() {
        return site.scenario.services();
    }

    private void forEachTarget(BiConsumer<String, String> action) {
        for (Service service : services()) {
            service.proxies()
                    .forEach(proxy -> service.targetIds(proxy, server).forEach(target -> action.accept(proxy, target)));
        }
    }
}
