// SPDX-License-Identifier: Apache-2.0
package io.weir.peers;

import io.weir.config.Changes;
import io.weir.config.SharedText;
import io.weir.engine.Snapshot;
import io.weir.engine.plan.TrialPlan;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.operations.EngineOperations;
import io.weir.revision.ConfigFrame.Verdict;
import io.weir.revision.Revision;
import io.weir.revision.Runner;
import io.weir.stats.DataPathCounts;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks revisions and gives them to the engine. For one thread at a time. */
final class RevisionRunner implements Runner {

    private static final Logger LOG = LoggerFactory.getLogger(RevisionRunner.class);
    private static final int LOGGED_CHANGES = 50;

    private final EngineOperations engine;
    private final UnaryOperator<Set<String>> unresolved;
    private final DataPathCounts counts;
    private final Optional<Path> lists;
    private Optional<Revision> running;
    private Optional<Checked> checked = Optional.empty();

    private record Checked(String id, Settings own, Desired desired) {}

    RevisionRunner(
            StoredRevisions start,
            EngineOperations engine,
            UnaryOperator<Set<String>> unresolved,
            DataPathCounts counts) {
        this.engine = engine;
        this.unresolved = unresolved;
        this.counts = counts;
        this.lists = start.lists();
        this.running = start.revision();
    }

    Desired present() {
        return engine.status().desired().orElseThrow();
    }

    Optional<Revision> running() {
        return running;
    }

    /** @throws ConfigException with all errors */
    Desired read(String text, String name) {
        return SharedText.read(text, name, present().settings(), lists).runnable();
    }

    /** Gives the node other settings of its own, and reads the lists of clients again. */
    void runWith(Desired own) {
        engine.replace(completed(own));
    }

    Desired completed(Desired own) {
        return running.map(revision -> StoredRevisions.read(revision, own.settings(), lists))
                .orElse(new Desired(List.of(), own.settings()));
    }

    @Override
    public Verdict check(Revision revision, boolean isDryRun) {
        try {
            Desired before = present();
            Desired desired = StoredRevisions.read(revision, before.settings(), lists);
            Set<String> hosts =
                    desired.proxies().stream().flatMap(Proxy::requiredHosts).collect(Collectors.toSet());
            before.proxies().stream().flatMap(Proxy::requiredHosts).forEach(hosts::remove);
            Optional<String> refusal = unresolved.apply(hosts).stream()
                    .sorted()
                    .findFirst()
                    .map(host -> "no address is known for " + host + ": correct the name, or tell a DNS server of it")
                    .or(() -> TrialPlan.shortage(engine.trial(desired)));
            checked = Optional.of(new Checked(revision.id(), before.settings(), desired));
            return new Verdict(revision.id(), refusal.orElse(""), isDryRun ? stranded(desired) : Map.of());
        } catch (RuntimeException refused) {
            return new Verdict(revision.id(), firstLine(refused), Map.of());
        }
    }

    private Map<String, Long> stranded(Desired next) {
        Map<String, Proxy> young = next.proxies().stream().collect(Collectors.toMap(Proxy::name, proxy -> proxy));
        Map<DataPathCounts.Place, DataPathCounts.Connections> connections = counts.connections();
        Map<String, Long> stranded = new HashMap<>();
        for (Snapshot.ProxyStatus status : engine.status().proxies()) {
            Set<Destination> kept = Stream.ofNullable(young.get(status.proxy().name()))
                    .flatMap(Proxy::groups)
                    .flatMap(group -> group.targets().stream())
                    .map(Target::destination)
                    .collect(Collectors.toSet());
            status.allTargets()
                    .filter(target -> !kept.contains(target.target().destination()))
                    .map(target -> new DataPathCounts.Place(status.number(), target.index()))
                    .distinct()
                    .flatMap(place -> Stream.ofNullable(connections.get(place)))
                    .forEach(count -> stranded.merge(status.proxy().name(), count.active(), Long::sum));
        }
        return stranded;
    }

    @Override
    public Optional<String> run(Revision revision) {
        try {
            Desired before = present();
            Desired desired = checked.filter(known ->
                            known.id().equals(revision.id()) && known.own().equals(before.settings()))
                    .map(Checked::desired)
                    .orElseGet(() -> StoredRevisions.read(revision, before.settings(), lists));
            checked = Optional.empty();
            engine.replace(desired);
            running = Optional.of(revision);
            Revision.Origin origin = revision.header().origin();
            LOG.info("revision {} by {} is in force: {}", revision.header().number(), origin.author(), origin.note());
            Changes.between(before, desired).stream()
                    .limit(LOGGED_CHANGES)
                    .forEach(change -> LOG.info("  {}", change.detailedLine()));
            return Optional.empty();
        } catch (RuntimeException refused) {
            return Optional.of(firstLine(refused));
        }
    }

    private static String firstLine(RuntimeException refused) {
        return String.valueOf(refused.getMessage()).lines().findFirst().orElse(refused.toString());
    }
}
