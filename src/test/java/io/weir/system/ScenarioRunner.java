// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.BOTH_ENDS_SEE_CLOSE;
import static io.weir.system.Violation.Invariant.NEW_CONNECTIONS_SUCCEED;
import static io.weir.system.Violation.Invariant.NO_FALSE_OUTAGE;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.lab.Lab;
import io.weir.system.Connection.Kind;
import io.weir.system.Connection.Opening;
import io.weir.system.Connection.Plan;
import io.weir.system.History.Rule;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Runs one scenario. The run stops at the first step that violates an invariant. */
final class ScenarioRunner {

    private static final Duration PAUSE_BETWEEN_EVENTS = Duration.ofMillis(2500);
    private static final Duration CONNECTION_TIMEOUT = Duration.ofSeconds(30);

    private static final int BURST_CONNECTIONS = 24;

    private final Site site;
    private final History history;
    private final Traffic traffic;

    private ScenarioRunner(Site site, Traffic traffic) {
        this.site = site;
        this.history = site.history;
        this.traffic = traffic;
    }

    /** Runs a scenario with the Weir build in the source tree {@code checkout}. */
    static Outcome run(Scenario scenario, Path checkout) {
        History history = new History();
        try (Lab lab = new Lab()) {
            Site site = new Site(lab, scenario, history, checkout);
            Traffic traffic = lab.autoClose(new Traffic(site));
            List<Violation> violations = new ArrayList<>();
            try {
                new ScenarioRunner(site, traffic).runSteps();
            } catch (Violation violation) {
                violations.add(violation);
            } catch (RuntimeException e) {
                violations.add(
                        e instanceof CompletionException && e.getCause() instanceof Violation violation
                                ? violation
                                : Violation.Invariant.OPERATIONS_SUCCEED.violated(e.toString()));
            }
            violations.addAll(0, new HistoryChecker(history).violations());
            return Outcome.of(site, violations);
        }
    }

    /**
     * Pauses so that the next disruption hits well-established connections. The pause must exceed {@code
     * History.LEAD_SECONDS}, because connections younger than that are allowed to break.
     */
    static void letTrafficRun() {
        LockSupport.parkNanos(PAUSE_BETWEEN_EVENTS.toNanos());
    }

    private void runSteps() {
        List<Runnable> steps = new ArrayList<>(List.of(this::startUp));
        site.scenario
                .events()
                .forEach(event -> steps.add(() -> {
                    if (event.kind == Feature.Kind.CONFIG_FAULT) {
                        new ConfigFaults(site, traffic, event).inject();
                    } else if (TargetFiles.EVENTS.contains(event)) {
                        new TargetFiles(site).runWithFilesMissing(() -> runEvent(event));
                    } else {
                        runEvent(event);
                    }
                    history.log(event + " is over");
                    letTrafficRun();
                }));
        steps.add(this::runFinalChecks);
        for (Runnable step : steps) {
            step.run();
            if (!new HistoryChecker(history).violations().isEmpty()) {
                return;
            }
        }
    }

    private void startUp() {
        site.start();
        history.log("the nodes are ready");
        List<Service> services = site.scenario.services();
        services.forEach(new PoolWaiter(site)::restore);
        if (!site.scenario.releasedKeysOnly()) { // this check needs "connections_fail", which old releases lack
            new ClosedFirewalls(site, traffic).inject();
        }
        services.stream()
                .filter(service -> service.has(Feature.STORED_PERSISTENCE))
                .forEach(this::primePersistence);
        List<Service> smallBacklogServices = services.stream()
                .filter(service -> service.has(Feature.SMALL_BACKLOG))
                .toList();
        if (!smallBacklogServices.isEmpty()) {
            sendBurst(smallBacklogServices);
        }
        history.log("the traffic begins");
        traffic.start();
        letTrafficRun();
        awaitNoOutage();
        letTrafficRun();
    }

    /**
     * Opens one connection from each client, so that Weir stores the client's server for session persistence. If a
     * client began with several concurrent connections instead, they could go to different servers.
     */
    private void primePersistence(Service service) {
        for (Address client : traffic.clients(service)) {
            for (Address.Family family : service.families()) {
                history.during(
                        Rule.POOL_CHANGES,
                        connection -> connection.plan.service() == service,
                        () -> traffic.prepare(new Plan(
                                        service,
                                        service.name(),
                                        service.firstPort(),
                                        family,
                                        client,
                                        Kind.CLIENT_CLOSES,
                                        Opening.PLAIN,
                                        false))
                                .ifPresent(Traffic.PreparedConnection::run));
            }
        }
        site.awaitSync();
    }

    /**
     * Opens many connections while the servers are too busy to call accept(). Every client must eventually be served.
     */
    private void sendBurst(List<Service> services) {
        history.log("a burst of clients for busy servers");
        // Allow sticky clients to change servers during the burst: if a busy server drops a SYN, Weir may retry it on
        // another server.
        History.Period retryPeriod = history.begin(
                Rule.POOL_CHANGES, connection -> connection.plan.service().has(Feature.RETRIES));
        List<Traffic.PreparedConnection> clients = services.stream()
                .flatMap(service -> Stream.generate(
                                () -> traffic.plan(service, Kind.CLIENT_CLOSES, Address.CLIENTS.getFirst()))
                        .limit(BURST_CONNECTIONS))
                .flatMap(plan -> traffic.prepare(plan).stream())
                .toList();
        site.network.withSlowLink(() -> {
            services.forEach(service -> Service.SERVERS.forEach(
                    server -> site.server(service, server).pauseAccepting(Duration.ofSeconds(1))));
            clients.forEach(Traffic.PreparedConnection::start);
            // Wait for the last FIN, because the end of the slow link drops the queued packets. A server takes the wait
            // in its backlog for round-trip time, so it would retransmit a FIN only after the short closing timeout.
            NEW_CONNECTIONS_SUCCEED.await(
                    CONNECTION_TIMEOUT,
                    () -> clients.stream()
                            .map(Traffic.PreparedConnection::connection)
                            .filter(Connection::isOpenAtClient)
                            .map(Connection::toString)
                            .findFirst());
        });
        services.forEach(new PoolWaiter(site)::restore);
        retryPeriod.end();
    }

    private void runEvent(Feature event) {
        NodeEvents nodeEvents = new NodeEvents(site, history);
        ServerEvents serverEvents = new ServerEvents(site, history, site.scenario.affectedServer(event));
        switch (event) {
            case RESIZE ->
                nodeEvents.restart(false, node -> {
                    node.enlargeFlowTable();
                    node.startAndAwait();
                });
            case KILL, RESTART -> nodeEvents.restart(event == Feature.KILL, Node::startAndAwait);
            case POWER_OFF -> nodeEvents.powerOff(Node::startAndAwait);
            case STANDBY, PLANNED_REBOOT -> nodeEvents.standby(event == Feature.PLANNED_REBOOT);
            case SPLIT, TWO_MASTERS -> nodeEvents.split(event == Feature.TWO_MASTERS);
            case RELOAD, REVISION -> new ServerEvents(site, history, Configuration.REMOVED_SERVER).reconfigure();
            case DRAIN -> serverEvents.drain();
            case DRAIN_FAILOVER -> serverEvents.drainDuringFailover();
            case UNREPLICATED_FAILOVER -> new UnreplicatedFailover(site, traffic).run();
            case QUICK_FAILBACK -> new QuickFailback(site, traffic).run();
            case FAILOVER_TO_STOPPED -> nodeEvents.failOverToStoppedNode();
            case RESTART_DURING_OUTAGE -> new RestartDuringOutage(site, traffic).run();
            case STOP_IN_STANDBY -> nodeEvents.stopInStandby(traffic);
            case SERVER_DIES, SERVER_STOPS_LISTENING -> serverEvents.fail(event == Feature.SERVER_DIES);
            case FORCE_UNHEALTHY -> serverEvents.forceUnhealthy();
            case DELETE_CONNECTIONS -> serverEvents.deleteConnections();
            case REBALANCE -> new RebalanceEvent(site, traffic).run();
            default -> throw new IllegalArgumentException(event + " is not an event");
        }
    }

    private void runFinalChecks() {
        traffic.stopAndEndUdpFlows();
        CloseCheck.awaitOverdueIdleResets(site);
        ConnectionCountCheck.awaitMatch(site);
        awaitNoPendingConnection();
        site.scenario.services().forEach(new ExplainCheck(site, traffic)::check);
        history.log("close all connections");
        history.connections().forEach(connection -> connection.finishRequested = true);
        CloseCheck.await(site, BOTH_ENDS_SEE_CLOSE, CONNECTION_TIMEOUT, _ -> true);
        ConnectionCountCheck.awaitMatch(site);
        awaitNoOutage();
    }

    /** A connection that got its server during the explain check would advance the round robin past the prediction. */
    private void awaitNoPendingConnection() {
        NEW_CONNECTIONS_SUCCEED.await(
                CONNECTION_TIMEOUT,
                () -> history.connections()
                        .filter(connection ->
                                connection.isOpenAtClient() && !connection.wasServed() && !connection.plan.isDenied())
                        .map(connection -> connection + "; it still waits for a server")
                        .findFirst());
    }

    private void awaitNoOutage() {
        NO_FALSE_OUTAGE.await(
                Duration.ofSeconds(15),
                () -> site.findProblem(node -> {
                    JsonNode outages = node.get("status").path("outages");
                    return outages.isEmpty() ? Optional.empty() : Optional.of(outages.toString());
                }));
    }
}
