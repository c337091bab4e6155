// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.HEALTH_CHECK;
import static io.weir.system.Feature.RESET_UNHEALTHY;
import static io.weir.system.Feature.RETRIES;
import static io.weir.system.Feature.REVISION;
import static io.weir.system.Feature.STORED_PERSISTENCE;
import static io.weir.system.Violation.Invariant.BOTH_ENDS_LEARN;
import static io.weir.system.Violation.Invariant.DRAINS_COMPLETE;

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

    private static final Duration NOTICE = Duration.ofSeconds(12);
    private static final Duration DRAIN_TIME = Duration.ofSeconds(30);

    /**
     * Makes the server fail.
     *
     * @param crashes true to close all of the server's sockets; false to close only its listening sockets
     */
    void fail(boolean crashes) {
        history.log("server " + server + (crashes ? " dies" : " stops listening"));
        List<Connection> open = established();
        Predicate<Service> ends = service -> crashes || service.has(RESET_UNHEALTHY);
        Period changes = changes();
        Period ending = mayEnd(ends);
        // How long new connections may be refused depends on the service:
        // - With retries: only at the moment of the failure, when the server's accept queue is lost.
        // - With health checks but no retries: until the checks detect the failure.
        // - With neither: until the server returns.
        Period down =
                history.begin(Rule.MAY_BE_REFUSED, one -> !one.plan.service().has(HEALTH_CHECK) && !isRetried(one));
        Period undetected = history.begin(Rule.MAY_BE_REFUSED, one -> !isRetried(one));
        history.during(Rule.MAY_BE_REFUSED, _ -> true, () -> {
            for (Service service : services()) {
                if (crashes) {
                    site.server(service, server).close();
                } else {
                    site.server(service, server).stopListening();
                }
            }
        });
        services().stream()
                .filter(service -> service.has(HEALTH_CHECK))
                .forEach(service -> new Pools(site).awaitUnhealthy(service, server));
        undetected.end();
        awaitEnd(open.stream().filter(one -> crashes || isResetWhenUnhealthy(one)));
        Trial.letTrafficRun();
        history.log("server " + server + " returns");
        services().forEach(service -> site.startServer(service, server));
        down.end();
        restore(changes, ending);
    }

    private static boolean isRetried(Connection connection) {
        Service service = connection.plan.service();
        // Weir can retry only if the service has at least two servers that are not backups. Server 0 is never a backup,
        // so it is enough to check server 1.
        boolean hasOtherServer = !service.isBackup(1);
        return service.has(RETRIES) && hasOtherServer && connection.plan.kind() != Connection.Kind.UDP;
    }

    void forceUnhealthy() {
        history.log("force server " + server + " unhealthy");
        takeOut(() -> force("unhealthy"), () -> force("auto"));
    }

    private void force(String status) {
        forEachTarget((proxy, target) ->
                site.steering.active().call("PUT", "health/" + proxy + "/" + target, Map.of("status", status)));
    }

    /** Removes the server from the configuration, and then adds it again with different weights. */
    void reconfigure() {
        takeOut(() -> apply(Version.SERVER_REMOVED), () -> apply(Version.WEIGHTS_CHANGED));
    }

    private void apply(Version version) {
        history.log((site.scenario.has(REVISION) ? "revision " : "reload ") + version);
        site.apply(site.configuration().with(version));
        if (version != Version.SERVER_REMOVED) {
            new TargetFiles(site).awaitComplete();
        }
    }

    private void takeOut(Runnable out, Runnable in) {
        List<Connection> open = established();
        Predicate<Service> ends = service -> service.has(RESET_UNHEALTHY);
        Period changes = changes();
        Period ending = mayEnd(ends);
        history.during(Rule.MAY_BE_REFUSED, one -> ends.test(one.plan.service()), () -> {
            out.run();
            services().forEach(this::awaitOut);
        });
        Period unused = history.begin(Rule.FORBIDDEN, one -> one.server == server);
        awaitEnd(open.stream().filter(this::isResetWhenUnhealthy));
        Trial.letTrafficRun();
        unused.end();
        history.log("server " + server + " is back in service");
        in.run();
        restore(changes, ending);
    }

    void deleteConnections() {
        history.log("delete the connections of server " + server);
        List<Connection> open = established();
        Period ending = mayEnd(_ -> true);
        history.during(
                Rule.MAY_BE_REFUSED,
                _ -> true,
                () -> forEachTarget((proxy, target) -> site.nodes.forEach(
                        node -> node.call("DELETE", "connections?proxy=" + proxy + "&target=" + target, Map.of()))));
        ending.end();
        awaitEnd(open.stream());
    }

    void drain() {
        history.log("drain server " + server);
        Node node = site.nodes.getLast();
        Period changes = changes();
        List<String> targets = services().stream()
                .flatMap(service ->
                        service.proxies().stream().flatMap(proxy -> service.targetIds(proxy, server).stream()))
                .distinct()
                .toList();
        List<Connection> open = established();
        targets.forEach(target -> node.call("POST", "drains", Map.of("target", target, "timeout-ms", 600_000)));
        services().forEach(this::awaitOut);
        Period drained = history.begin(
                Rule.FORBIDDEN,
                one -> one.server == server && !one.plan.service().has(STORED_PERSISTENCE));
        Trial.letTrafficRun();
        requireWaiting(node.get("drains"), open);

        history.log("disconnect the clients of the drained server");
        DRAINS_COMPLETE.await(DRAIN_TIME, () -> {
            sendClientsAway(node);
            return node.get("drains")
                    .valueStream()
                    .filter(drain -> targets.contains(drain.path("target-id").asText()))
                    .filter(drain -> !drain.path("status").asText().equals("completed"))
                    .filter(drain -> !Counts.mayBeCounted(site, drain))
                    .map(drain -> drain.path("proxy-name").asText() + ": the drain does not complete: " + drain)
                    .findFirst();
        });
        drained.end();
        history.log("undrain server " + server);
        targets.forEach(target -> node.call("DELETE", "drains/" + target, Map.of()));
        restore(changes);
    }

    private void requireWaiting(JsonNode drains, List<Connection> open) {
        for (JsonNode drain : drains) {
            Optional<Connection> left = open.stream()
                    .filter(one ->
                            one.isOpenAtServer() && Counts.isCertain(history, one) && Counts.belongsTo(one, drain))
                    .findFirst();
            if (left.isPresent() && drain.path("status").asText().equals("completed")) {
                throw DRAINS_COMPLETE.violated(left.get() + " is open, but its drain is over: " + drain);
            }
        }
    }

    private void sendClientsAway(Node node) {
        Counts.abortLost(history);
        history.connections().filter(one -> one.server == server).forEach(one -> one.finishing = true);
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
                .filter(one -> one.server == server && one.plan.kind().isLasting())
                .filter(one -> one.wasServed() && one.isOpenAtClient() && !history.mayBeLost(one))
                .toList();
    }

    private boolean isResetWhenUnhealthy(Connection connection) {
        return connection.plan.service().has(RESET_UNHEALTHY) && !history.mayBeLost(connection);
    }

    private void awaitEnd(Stream<Connection> ending) {
        List<Connection> connections = ending.toList();
        BOTH_ENDS_LEARN.await(
                NOTICE,
                () -> connections.stream()
                        .filter(Connection::isOpen)
                        .map(one -> one + "; it is still open at the " + (one.isOpenAtClient() ? "client" : "server"))
                        .findFirst());
    }

    private Period changes() {
        return history.begin(Rule.POOL_CHANGES, one -> one.server == server || !Judge.staysWhenOthersFail(one));
    }

    private Period mayEnd(Predicate<Service> ends) {
        return history.begin(
                Rule.MAY_END,
                one -> one.server == server
                        && (ends.test(one.plan.service()) || one.plan.kind() == Connection.Kind.UDP));
    }

    private void awaitOut(Service service) {
        new Pools(site).awaitOut(service, server);
    }

    private void restore(Period... periods) {
        services().forEach(new Pools(site)::restore);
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
