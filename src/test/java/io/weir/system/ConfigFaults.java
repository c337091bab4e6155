// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.REVISION;
import static io.weir.system.Violation.Invariant.ERRORS_NAME_THE_FILE;
import static io.weir.system.Violation.Invariant.NEW_CONNECTIONS_SUCCEED;
import static io.weir.system.Violation.Invariant.NO_FALSE_OUTAGE;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.lab.Program;
import io.weir.system.History.Period;
import io.weir.system.History.Rule;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Checks that a configuration change survives a fault. The test edits the access lists, injects the fault, and verifies
 * that the edit still applies.
 */
record ConfigFaults(Site site, Traffic traffic, Feature fault) {

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** The alerts that must clear once the fault is repaired. Other alerts may remain from an earlier test step. */
    private static final Set<String> CONFIG_ALERTS = Set.of(
            "reload_failed",
            "config_differs",
            "config_unsaved",
            "revision_refused",
            "revision_fork",
            "revision_unconfirmed",
            "state_not_stored");

    void inject() {
        AccessListFiles lists = site.configuration()
                .lists()
                .map(AccessListFiles::swapped)
                .orElseGet(() -> new AccessListFiles(site.directory, Address.LISTED_CLIENTS.getFirst()));
        applyWithLists(site.configuration().with(lists).withNamedSource(fault == Feature.ROLLBACK_WITHOUT_DNS));
        switch (fault) {
            case LIST_TYPO -> injectTypo(lists);
            case LIST_EMPTY, LIST_MISSING -> changeWeights(lists);
            case BROKEN_FILE -> breakFile();
            case LOST_REVISIONS -> loseRevision("rm -r revisions*");
            case LOST_STATE -> loseRevision("rm -r ./*");
            case DAMAGED_REVISION -> {
                JsonNode running = runningRevision();
                loseRevision("truncate -s 100 revisions*/%s revisions*/%s"
                        .formatted(
                                running.path("id").asText(),
                                running.path("parent").asText()));
            }
            case ROLLBACK -> changeAndRollBack(node -> node.call("POST", "revisions/rollback", Map.of()));
            case ROLLBACK_WITHOUT_DNS -> {
                String id = runningRevision().path("id").asText();
                changeAndRollBack(node -> node.call("POST", "revisions/rollback?to=" + id, Map.of()));
            }
            case RESTORE -> {
                Path backup = site.directory.resolve("backup.edn");
                write(backup, String.join("\n", site.nodes.getLast().command("history", "current")) + "\n");
                changeAndRollBack(node -> node.command("apply", "--restore", "--yes", backup.toString()));
            }
            default -> throw new IllegalArgumentException(fault + " is not a configuration fault");
        }
        awaitNoAlerts();
    }

    /** Applies a configuration and writes its access list files. */
    private void applyWithLists(Configuration next) {
        AccessListFiles lists = next.lists().orElseThrow();
        changeLists(lists, () -> {
            write(lists, lists::text);
            site.apply(next);
            if (site.scenario.has(REVISION)) {
                site.nodes.getLast().call("POST", "reload", Map.of());
            }
        });
    }

    /** Changes the access lists. Pauses the affected clients first, so that no connection races with the change. */
    private void changeLists(AccessListFiles next, Runnable change) {
        traffic.pauseListedClients();
        NEW_CONNECTIONS_SUCCEED.await(
                TIMEOUT,
                () -> site.history
                        .connections()
                        .filter(connection -> Address.LISTED_CLIENTS.contains(connection.plan.client())
                                && connection.isOpenAtClient())
                        .filter(connection -> connection.plan.isDenied() || !site.history.mayBeLost(connection))
                        .map(connection -> connection + "; it does not end")
                        .findFirst());
        change.run();
        site.history.log("the lists block " + next.blockedClient().text(Address.Family.V4) + " and its IPv6 address");
        traffic.expectBlocked(next.blockedClient());
    }

    private void injectTypo(AccessListFiles lists) {
        site.history.log("adding a typo to the access lists");
        write(lists, service -> "10.19.0.0/244\n" + lists.text(service));
        Runnable repair = () -> write(lists, lists::text);
        Node restarted = site.steering.activeNode();
        restart(node -> startOrRefuse(node, lists.file(services().getFirst()).getFileName(), repair));
        ScenarioRunner.letTrafficRun();
        if (!site.scenario.has(REVISION)) {
            repair.run();
            restarted.call("POST", "reload", Map.of());
        }
        awaitNoAlerts();
        repair.run();
    }

    /** Changes target weights while the access list files are empty or missing, as during a download. */
    private void changeWeights(AccessListFiles lists) {
        site.history.log("a weight changes while the lists are " + (fault == Feature.LIST_EMPTY ? "empty" : "missing"));
        if (fault == Feature.LIST_EMPTY) {
            write(lists, _ -> "");
        } else {
            services().forEach(service -> Run.command("rm", lists.file(service).toString()));
        }
        Period changePeriod =
                site.history.begin(Rule.POOL_CHANGES, connection -> !HistoryChecker.staysWhenOthersFail(connection));
        for (Service service : services()) {
            String target = Configuration.destination(
                    service, 0, service.targetFamilies().getFirst());
            String path = "proxies/" + service.name() + "/%s/" + target + "?weight=7";
            if (site.scenario.has(REVISION)) {
                site.nodes.getLast().call("PUT", path.formatted("targets"), Map.of());
            } else {
                site.nodes.forEach(node -> node.call("PUT", path.formatted("weights"), Map.of()));
            }
        }
        ScenarioRunner.letTrafficRun();
        site.history.log("restoring the access lists and weights");
        write(lists, lists::text);
        site.apply(site.configuration());
        services().forEach(new PoolWaiter(site)::restore);
        changePeriod.end();
    }

    private void breakFile() {
        Node victim = site.steering.activeNode();
        Path file = victim.file("weir.edn");
        String text = Run.command("cat", file.toString());
        site.history.log("truncating and reloading the configuration file of " + victim);
        write(file, text.substring(0, text.length() / 2));
        Node.Response response = victim.request("POST", "reload", Map.of());
        if (response.status() / 100 != 4 || !response.body().toString().contains(file.toString())) {
            throw ERRORS_NAME_THE_FILE.violated(victim + " answers the reload of a broken file with " + response);
        }
        ScenarioRunner.letTrafficRun();
        restart(node -> startOrRefuse(node, file, () -> write(file, text)));
    }

    /** Stops a node, runs the shell command {@code damageCommand} in its state directory, and starts the node again. */
    private void loseRevision(String damageCommand) {
        String id = runningRevision().path("id").asText();
        restart(node -> {
            Path state = node.file("state");
            String directory = Run.shell("ls -d " + state + "/revisions*").strip();
            Path peerState = site.nodes.get(node.index == 0 ? 1 : 0).file("state");
            site.history.log(node + ": " + damageCommand);
            Run.shell("cd " + state + "; " + damageCommand);
            startOrRefuse(
                    node,
                    Path.of(directory, id),
                    () -> Run.shell("mkdir -p %s; cp -p %s/revisions*/%s %1$s".formatted(directory, peerState, id)));
        });
        ScenarioRunner.letTrafficRun();
    }

    /** Tests a rollback: applies a new configuration, and then calls {@code undo} to restore the old one. */
    private void changeAndRollBack(Consumer<Node> undo) {
        Configuration good = site.configuration().withNamedSource(false);
        AccessListFiles lists = good.lists().orElseThrow();
        applyWithLists(good.with(lists.swapped()));
        ScenarioRunner.letTrafficRun();
        site.history.log(fault + " on " + site.nodes.getFirst());
        changeLists(lists, () -> undo.accept(site.nodes.getFirst()));
        ScenarioRunner.letTrafficRun();
        awaitNoAlerts();
        write(lists, lists::text);
        site.apply(good);
    }

    /**
     * Restarts the active node after a kill, a clean stop or a power failure, chosen at random. A power failure also
     * removes the node's BPF programs and /run/weir.
     */
    private void restart(Consumer<Node> start) {
        NodeEvents events = new NodeEvents(site, site.history);
        switch (site.scenario.chooseVariant(fault, 3)) {
            case 0 -> events.restart(true, start);
            case 1 -> events.restart(false, start);
            default -> events.powerOff(start);
        }
    }

    /**
     * Starts a node that has a damaged file. The node is allowed to refuse to start, but then its error message must
     * name the file.
     *
     * @param damagedFile the damaged file
     * @param repair repairs the file. After the repair, the node must start
     */
    private void startOrRefuse(Node node, Path damagedFile, Runnable repair) {
        node.start();
        Optional<Program.Exit> refusal = node.awaitStartOrExit();
        if (refusal.isEmpty()) {
            return;
        }
        Program.Exit exit = refusal.get();
        if (exit.status() == 0 || exit.errors().stream().noneMatch(line -> line.contains(damagedFile.toString()))) {
            throw ERRORS_NAME_THE_FILE.violated(
                    node + " must fail and name " + damagedFile + ", but ends with " + exit);
        }
        site.history.log(node + " refuses to start, and " + damagedFile.getFileName() + " is repaired");
        repair.run();
        node.startAndAwait();
    }

    private JsonNode runningRevision() {
        return site.nodes
                .getLast()
                .get("revisions")
                .path("revisions")
                .valueStream()
                .filter(revision -> revision.path("state").asText().equals("running"))
                .findFirst()
                .orElseThrow();
    }

    private void awaitNoAlerts() {
        NO_FALSE_OUTAGE.await(
                TIMEOUT,
                () -> site.findProblem(node -> node.get("status")
                        .path("outages")
                        .valueStream()
                        .filter(alert ->
                                CONFIG_ALERTS.contains(alert.required("kind").asText()))
                        .map(JsonNode::toString)
                        .findFirst()));
    }

    private List<Service> services() {
        return site.scenario.services();
    }

    private void write(AccessListFiles lists, Function<Service, String> text) {
        services().forEach(service -> write(lists.file(service), text.apply(service)));
    }

    private static void write(Path file, String text) {
        try {
            Files.writeString(file, text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
