// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Configuration.REMOVED_SERVER;
import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.system.History.Period;
import io.weir.system.History.Rule;
import io.weir.system.Service.Route;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Manages the target files of the test services. A target file lists a route's backends. */
record TargetFiles(Site site) {

    /** The test deletes the target files during these events. See {@link #runWithFilesMissing}. */
    static final Set<Feature> EVENTS =
            Set.of(Feature.KILL, Feature.RESTART, Feature.POWER_OFF, Feature.STANDBY, Feature.PLANNED_REBOOT);

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** Whether this server is listed in the route's target file, rather than directly in the configuration. */
    static boolean containsServer(Service service, Route route, int server) {
        return service.has(Feature.TARGET_FILES) && !(route == Route.DEFAULT && service.isBackup(server));
    }

    static String fileName(Service service, String proxy, Route route) {
        return proxy + "-" + route + (isJson(service) ? ".json" : ".txt");
    }

    private static boolean isJson(Service service) {
        return service.number() % 2 == 0;
    }

    private List<Service> services() {
        return site.scenario.services().stream()
                .filter(service -> service.has(Feature.TARGET_FILES))
                .toList();
    }

    /** Writes all target files. If {@code isComplete} is false for a service, leaves out one of its servers. */
    void write(Predicate<Service> isComplete) {
        for (Service service : services()) {
            for (String proxy : service.proxies()) {
                for (Route route : Route.values()) {
                    Stream<String> ids = route.servers.stream()
                            .filter(server -> containsServer(service, route, server))
                            .filter(server -> server != REMOVED_SERVER || isComplete.test(service))
                            .flatMap(server -> service.targetFamilies().stream()
                                    .map(family -> Configuration.hostAndPort(service, proxy, server, family)));
                    replace(
                            site.directory.resolve(fileName(service, proxy, route)),
                            isJson(service)
                                    ? ids.collect(Collectors.joining("\", \"", "[{\"targets\": [\"", "\"]}]"))
                                    : ids.collect(Collectors.joining("\n", "", "\n")));
                }
            }
        }
    }

    private static void replace(Path file, String text) {
        try {
            Files.move(Files.writeString(Path.of(file + ".new"), text), file, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Runs {@code event} while the target files are missing. The nodes must keep the last target list that they read,
     * even across a restart.
     */
    void runWithFilesMissing(Runnable event) {
        if (services().isEmpty()) {
            event.run();
            return;
        }
        History history = site.history;
        // Leave services with a backup server unchanged, because removing a server could activate the backup.
        List<Service> changedServices = services().stream()
                .filter(service -> !service.has(Feature.BACKUP))
                .toList();
        Predicate<Connection> isChanging = connection -> changedServices.contains(connection.plan.service());
        Predicate<Connection> isReset =
                isChanging.and(connection -> connection.plan.service().has(Feature.RESET_UNHEALTHY));
        // First remove a server from the files. If a node wrongly reverts to its initial target list, the test will see
        // that server get connections again.
        history.log("remove server " + REMOVED_SERVER + " from the target files, then delete the files");
        Period changePeriod = history.begin(
                Rule.POOL_CHANGES,
                isChanging.and(connection ->
                        connection.server == REMOVED_SERVER || !HistoryChecker.staysWhenOthersFail(connection)));
        Period resetPeriod = history.begin(
                Rule.MAY_END,
                isReset.or(isChanging.and(connection -> connection.plan.kind() == Connection.Kind.UDP))
                        .and(connection -> connection.server == REMOVED_SERVER));
        history.during(Rule.MAY_BE_REFUSED, isReset, () -> {
            write(service -> !changedServices.contains(service));
            changedServices.forEach(service -> new PoolWaiter(site).awaitOutOfService(service, REMOVED_SERVER));
            changedServices.forEach(this::awaitRemovalStored);
        });
        Period removedPeriod =
                history.begin(Rule.FORBIDDEN, isChanging.and(connection -> connection.server == REMOVED_SERVER));
        Run.shell("cd " + site.directory + "; rm p*-DEFAULT.* p*-BY_SOURCE.* p*-BY_NAME.*");
        event.run();
        removedPeriod.end();
        history.log("restore the target files, including server " + REMOVED_SERVER);
        write(_ -> true);
        awaitAllTargets();
        changedServices.forEach(new PoolWaiter(site)::restore);
        changePeriod.end();
        resetPeriod.end();
    }

    /** Waits until the removed server is no longer an active target in any node's on-disk target list. */
    private void awaitRemovalStored(Service service) {
        OPERATIONS_SUCCEED.await(
                TIMEOUT,
                () -> site.findProblem(node -> {
                    String stored = Run.shell("sed '/^removed /d' " + node.file("state") + "/discovered-????????");
                    return service.proxies().stream()
                            .flatMap(proxy -> service.targetIds(proxy, REMOVED_SERVER).stream())
                            .filter(stored::contains)
                            .map(target -> service.name() + ": " + target + " is still stored")
                            .findFirst();
                }));
    }

    /**
     * Waits until all nodes list server 1 as a target again. Call this after adding that server back to the target
     * files.
     */
    void awaitAllTargets() {
        for (Service service : services()) {
            long routes = service.has(Feature.SOURCE_ROUTE) ? service.families().size() : 0;
            long expected = (1 + routes) * service.targetFamilies().size();
            OPERATIONS_SUCCEED.await(
                    TIMEOUT,
                    () -> site.findProblem(node -> service.proxies().stream()
                            .filter(proxy -> node.get("health/" + proxy)
                                            .path("targets")
                                            .valueStream()
                                            .map(target -> target.path("target-id"))
                                            .map(JsonNode::asText)
                                            .filter(service.targetIds(proxy, REMOVED_SERVER)::contains)
                                            .count()
                                    < expected)
                            .map(proxy -> proxy + ": server " + REMOVED_SERVER + " is still missing")
                            .findFirst()));
        }
    }
}
