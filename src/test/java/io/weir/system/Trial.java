// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.BOTH_ENDS_LEARN;
import static io.weir.system.Violation.Invariant.IDLE_CONNECTIONS_ARE_RESET;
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
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Runs one scenario. The run stops at the first step that violates an invariant. */
final class Trial {

    private static final Duration CALM = Duration.ofMillis(2500);
    private static final Duration CLOSING = Duration.ofSeconds(30);

    /** The maximum delay between the end of a connection's idle timeout and the RST that Weir then sends. */
    private static final int RESET_DELAY_SEC = 6;

    /**
     * How long to wait for Weir to reset an idle connection. The wait allows for a busy machine, and for a failover,
     * which restarts the connection's idle time.
     */
    private static final Duration OVERDUE = Duration.ofSeconds(Configuration.IDLE_TIMEOUT_SEC + RESET_DELAY_SEC + 5);

    private static final int BURST = 24;

    private final Site site;
    private final History history;
    private final Traffic traffic;

    private Trial(Site site, Traffic traffic) {
        this.site = site;
        this.history = site.history;
        this.traffic = traffic;
    }

    /** Runs a scenario with the Weir build in the source tree {@code checkout}. */
    static Outcome run(Scenario scenario, Path checkout) {
        History history = new History();
        try (Lab lab = new Lab()) {
            Site site = new Site(lab, scenario, history, checkout);
            Traffic traffic = lab.closes(new Traffic(site));
            List<Violation> violations = new ArrayList<>();
            try {
                new Trial(site, traffic).steps();
            } catch (Violation violation) {
                violations.add(violation);
            } catch (RuntimeException failed) {
                violations.add(
                        failed instanceof CompletionException && failed.getCause() instanceof Violation violation
                                ? violation
                                : Violation.Invariant.OPERATIONS_SUCCEED.violated(failed.toString()));
            }
            violations.addAll(0, new Judge(history).violations());
            return Outcome.of(site, violations);
        }
    }

    /**
     * Waits between two disruptions, so that the next disruption hits connections that must survive it. A connection
     * must survive only if it is at least {@code History.LEAD_SECONDS} old, so the wait is longer than that.
     */
    static void letTrafficRun() {
        LockSupport.parkNanos(CALM.toNanos());
    }

    private void steps() {
        List<Runnable> steps = new ArrayList<>(List.of(this::begin));
        site.scenario
                .events()
                .forEach(event -> steps.add(() -> {
                    if (event.kind == Feature.Kind.ACCIDENT) {
                        new Accidents(site, traffic, event).happen();
                    } else if (TargetFiles.EVENTS.contains(event)) {
                        new TargetFiles(site).changeAround(() -> happen(event));
                    } else {
                        happen(event);
                    }
                    history.log(event + " is over");
                    letTrafficRun();
                }));
        steps.add(this::settle);
        for (Runnable step : steps) {
            step.run();
            if (!new Judge(history).violations().isEmpty()) {
                return;
            }
        }
    }

    private void begin() {
        site.start();
        history.log("the nodes are ready");
        List<Service> services = site.scenario.services();
        services.forEach(new Pools(site)::restore);
        if (!site.scenario.releasedKeysOnly()) { // earlier releases do not report the problem "connections_fail"
            new ClosedFirewalls(site, traffic).happen();
        }
        services.stream()
                .filter(service -> service.has(Feature.STORED_PERSISTENCE))
                .forEach(this::storeClients);
        List<Service> small = services.stream()
                .filter(service -> service.has(Feature.SMALL_BACKLOG))
                .toList();
        if (!small.isEmpty()) {
            burst(small);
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
    private void storeClients(Service service) {
        for (Address client : traffic.clients(service)) {
            for (Address.Family family : service.families()) {
                history.during(
                        Rule.POOL_CHANGES,
                        one -> one.plan.service() == service,
                        () -> traffic.prepare(new Plan(
                                        service,
                                        service.name(),
                                        service.firstPort(),
                                        family,
                                        client,
                                        Kind.CLIENT_CLOSES,
                                        Opening.PLAIN,
                                        false))
                                .ifPresent(Traffic.Prepared::run));
            }
        }
        site.awaitSync();
    }

    /**
     * Opens many connections while the servers are too busy to call accept(). Every client must eventually be served.
     */
    private void burst(List<Service> services) {
        history.log("a burst of clients for busy servers");
        // If a busy server does not answer a SYN, Weir retries on another server. So during the burst, allow clients to
        // change servers despite session persistence.
        History.Period retries =
                history.begin(Rule.POOL_CHANGES, one -> one.plan.service().has(Feature.RETRIES));
        List<Traffic.Prepared> clients = services.stream()
                .flatMap(service -> Stream.generate(
                                () -> traffic.plan(service, Kind.CLIENT_CLOSES, Address.CLIENTS.getFirst()))
                        .limit(BURST))
                .flatMap(plan -> traffic.prepare(plan).stream())
                .toList();
        site.network.withSlowLink(() -> {
            services.forEach(service -> Service.SERVERS.forEach(
                    server -> site.server(service, server).beBusy(Duration.ofSeconds(1))));
            clients.forEach(Traffic.Prepared::start);
            NEW_CONNECTIONS_SUCCEED.await(
                    CLOSING,
                    () -> clients.stream()
                            .map(Traffic.Prepared::connection)
                            .filter(one -> one.isOpenAtClient() && !one.wasServed())
                            .map(Connection::toString)
                            .findFirst());
        });
        services.forEach(new Pools(site)::restore);
        retries.end();
    }

    private void happen(Feature event) {
        NodeEvents nodes = new NodeEvents(site, history);
        ServerEvents servers = new ServerEvents(site, history, site.scenario.victim(event));
        switch (event) {
            case RESIZE ->
                nodes.restart(false, node -> {
                    node.enlargeFlowTable();
                    node.startAndAwait();
                });
            case KILL, RESTART -> nodes.restart(event == Feature.KILL, Node::startAndAwait);
            case POWER_OFF -> nodes.powerOff(Node::startAndAwait);
            case STANDBY, PLANNED_REBOOT -> nodes.standby(event == Feature.PLANNED_REBOOT);
            case SPLIT, TWO_MASTERS -> nodes.split(event == Feature.TWO_MASTERS);
            case RELOAD, REVISION -> new ServerEvents(site, history, Configuration.REMOVED).reconfigure();
            case DRAIN -> servers.drain();
            case SERVER_DIES, SERVER_STOPS_LISTENING -> servers.fail(event == Feature.SERVER_DIES);
            case FORCE_UNHEALTHY -> servers.forceUnhealthy();
            case DELETE_CONNECTIONS -> servers.deleteConnections();
            case REBALANCE -> new RebalanceEvent(site, traffic).happen();
            default -> throw new IllegalArgumentException(event + " is not an event");
        }
    }

    private void settle() {
        history.log("stop opening connections");
        traffic.stop();
        history.connections().filter(one -> one.plan.kind() == Kind.UDP).forEach(one -> one.finishing = true);
        awaitEnd(
                IDLE_CONNECTIONS_ARE_RESET,
                OVERDUE,
                one -> one.isDueForIdleReset(history.now() - RESET_DELAY_SEC) && !history.mayBeLost(one));
        Counts.await(site);
        site.scenario.services().forEach(new Explanations(site, traffic)::check);
        history.log("close all connections");
        history.connections().forEach(one -> one.finishing = true);
        awaitEnd(BOTH_ENDS_LEARN, CLOSING, _ -> true);
        Counts.await(site);
        awaitNoOutage();
    }

    private void awaitEnd(Violation.Invariant invariant, Duration timeout, Predicate<Connection> ending) {
        invariant.await(
                timeout,
                () -> history.connections()
                        .filter(one -> one.isOpen() && ending.test(one))
                        .map(one -> one + "; it is still open at the " + (one.isOpenAtClient() ? "client" : "server"))
                        .findFirst());
    }

    private void awaitNoOutage() {
        NO_FALSE_OUTAGE.await(
                Duration.ofSeconds(15),
                () -> site.onAnyNode(node -> {
                    JsonNode outages = node.get("status").path("outages");
                    return outages.isEmpty() ? Optional.empty() : Optional.of(outages.toString());
                }));
    }
}
