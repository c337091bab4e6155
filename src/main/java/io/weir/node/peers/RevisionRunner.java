// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.revision.ConfigFrame.Verdict;
import io.weir.cluster.revision.Replica.Runner;
import io.weir.cluster.revision.Revision;
import io.weir.cluster.revision.RevisionFiles;
import io.weir.config.Changes;
import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.SharedText;
import io.weir.config.StoredList;
import io.weir.config.TargetFile;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.plan.TrialPlan;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Prefixes;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.node.operations.EngineOperations;
import io.weir.stats.DataPathCounts;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds and validates configuration revisions, and applies them to the engine. Each revision embeds its allow and deny
 * lists. A new revision inherits these lists, unless the request supplies new ones. Not thread-safe.
 */
final class RevisionRunner implements Runner {

    private static final Logger LOG = LoggerFactory.getLogger(RevisionRunner.class);
    private static final int LOGGED_CHANGES = 50;

    final String self;

    private final EngineOperations engine;
    private final UnaryOperator<Set<String>> unresolved;
    private final DataPathCounts counts;
    private final Optional<Path> lists;
    private final RevisionFiles files;
    private Optional<Revision> running;

    /** A failed DNS lookup is tolerated for these host names, so that a rollback works while DNS is down. */
    private Set<String> optionalHosts;

    private Optional<Checked> checked = Optional.empty();

    private record Checked(String id, Settings own, Desired desired) {}

    record Built(String text, Desired desired) {}

    RevisionRunner(
            StoredRevisions start,
            EngineOperations engine,
            UnaryOperator<Set<String>> unresolved,
            DataPathCounts counts,
            String self) {
        this.self = self;
        this.engine = engine;
        this.unresolved = unresolved;
        this.counts = counts;
        this.lists = start.lists();
        this.files = start.files();
        this.running = start.revision();
        this.optionalHosts = start.optionalHosts();
        running.ifPresent(revision -> saveForNextStart(revision, start.desired()));
    }

    private void saveForNextStart(Revision revision, Desired desired) {
        Map<Path, Prefixes> unstored = StoredList.usedBy(desired);
        unstored.keySet().removeAll(StoredList.in(revision.text(), "").keySet());
        StoredClientLists.of(desired.settings().pinPath()).write(unstored.values());
        Set<String> hosts = hosts(desired);
        hosts.retainAll(optionalHosts);
        optionalHosts = unresolved.apply(hosts);
        int number = revision.header().number();
        optionalHosts.forEach(host -> LOG.warn("revision {} runs although DNS has no address for {}", number, host));
        files.markRunning(revision, optionalHosts);
    }

    private static Set<String> hosts(Desired desired) {
        return desired.proxies().stream().flatMap(Proxy::requiredHosts).collect(Collectors.toCollection(HashSet::new));
    }

    static void requireSendable(Revision revision) {
        if (revision.stored().getBytes(StandardCharsets.UTF_8).length > Revision.MAX_BYTES) {
            throw new RefusedException(
                    RefusedException.Reason.NO_ROOM,
                    "the revision exceeds the limit of 16 MiB, including its lists of clients: shorten the lists");
        }
    }

    Desired active() {
        return engine.status().desired().orElseThrow();
    }

    Desired read(String text, String name) {
        return read(text, name, active().settings());
    }

    Desired read(String text, String name, Settings own) {
        return SharedText.read(text, name, own, lists, StoredList.usedBy(active()))
                .runnable();
    }

    private Desired read(Revision revision, Settings own) {
        return StoredRevisions.read(revision, own, lists, StoredList.usedBy(active()));
    }

    /** @throws io.weir.config.ConfigException if an access list file is invalid */
    ListUpdate readLists() {
        return ListUpdate.read(running.map(Revision::text).orElse(""), StoredList.usedBy(active()), lists, self);
    }

    /** Applies new node-specific settings, and keeps the proxies and shared settings of the running revision. */
    void runWith(Desired own) {
        engine.replace(completed(own));
    }

    Desired completed(Desired own) {
        return running.map(revision -> read(revision, own.settings())).orElse(new Desired(List.of(), own.settings()));
    }

    /**
     * Embeds the allow and deny lists in a configuration text. Looks for each list in this order: in the text itself,
     * in the newest revision, and in the list's file.
     *
     * @throws ConfigException with all errors in the text
     */
    Built written(String text, String name, Optional<Revision> head) {
        Map<Path, StoredList> lists = StoredList.in(head.map(Revision::text).orElse(""), name);
        StoredList.in(text, name).forEach((file, list) -> {
            requireIntact(list, name);
            lists.merge(file, list, (present, given) -> present.checksum() == given.checksum() ? present : given);
        });
        Desired desired = read(StoredList.attach(text, lists.values()), name);
        return new Built(StoredList.attach(SharedText.of(StoredList.strip(text)), used(desired, lists)), desired);
    }

    /** Decodes an access list, and throws if it is corrupt. The config parser does not decode every list. */
    private static void requireIntact(StoredList list, String name) {
        try {
            var _ = list.prefixes();
        } catch (IllegalArgumentException damaged) {
            throw new ConfigException(name, List.of(new ConfigError("", 0, String.valueOf(damaged.getMessage()))));
        }
    }

    /** Returns the running configuration's text, edited to match {@code after}. */
    String changed(Desired after) {
        String text = runningText();
        List<StoredList> lists = used(after, StoredList.in(text, ""));
        Function<String, Desired> parser = candidate -> read(StoredList.attach(candidate, lists), "");
        String patched = SharedText.changed(StoredList.strip(text), active(), after, parser);
        return StoredList.attach(patched, lists);
    }

    String withLists(Map<Path, Prefixes> changed) {
        Map<Path, Prefixes> lists = StoredList.usedBy(active());
        lists.replaceAll(changed::getOrDefault);
        return StoredList.attach(runningText(), lines(lists.values(), StoredList.in(runningText(), "")));
    }

    private String runningText() {
        return running.map(Revision::text).orElse("{:proxies []}\n");
    }

    private List<StoredList> used(Desired desired, Map<Path, StoredList> stored) {
        return lines(StoredList.usedBy(desired).values(), stored);
    }

    private List<StoredList> lines(Collection<Prefixes> lists, Map<Path, StoredList> stored) {
        Collection<Prefixes> active = StoredList.usedBy(active()).values();
        return lists.stream()
                .map(list -> list.file()
                        .map(stored::get)
                        .filter(line -> line.checksum() == list.checksum())
                        .orElseGet(() -> active.contains(list)
                                ? StoredList.of(list)
                                : StoredList.of(list, self, System.currentTimeMillis())))
                .toList();
    }

    @Override
    public Verdict check(Revision revision, boolean isDryRun) {
        try {
            Desired before = active();
            Desired desired = read(revision, before.settings());
            // A rollback must work while DNS is down, so check it against the last known addresses, without lookups.
            Optional<String> refusal = files.history().isRollback(revision.header())
                    ? TrialPlan.shortage(engine.trialWithoutDns(desired))
                    : lookupError(newHosts(before, desired)).or(() -> TrialPlan.shortage(engine.trial(desired)));
            checked = Optional.of(new Checked(revision.id(), before.settings(), desired));
            return new Verdict(revision.id(), refusal.orElse(""), isDryRun ? stranded(desired) : Map.of());
        } catch (RuntimeException refused) {
            return new Verdict(revision.id(), firstLine(refused), Map.of());
        }
    }

    private Optional<String> lookupError(Set<String> hosts) {
        return unresolved.apply(hosts).stream().sorted().findFirst().map(TargetFile::unresolved);
    }

    private static Set<String> newHosts(Desired before, Desired after) {
        Set<String> hosts = hosts(after);
        hosts.removeAll(hosts(before));
        return hosts;
    }

    private Map<String, Long> stranded(Desired next) {
        Map<String, Proxy> nextProxies = next.proxies().stream().collect(Collectors.toMap(Proxy::name, proxy -> proxy));
        Map<DataPathCounts.Place, DataPathCounts.Connections> connections = counts.connections();
        Map<String, Long> stranded = new HashMap<>();
        for (Snapshot.ProxyStatus status : engine.status().proxies()) {
            String name = status.proxy().name();
            Set<Destination> kept = Stream.ofNullable(nextProxies.get(name))
                    .flatMap(Proxy::targets)
                    .map(Target::destination)
                    .collect(Collectors.toSet());
            status.allTargets()
                    .filter(target -> !kept.contains(target.target().destination()))
                    .map(target -> new DataPathCounts.Place(status.number(), target.index()))
                    .distinct()
                    .flatMap(place -> Stream.ofNullable(connections.get(place)))
                    .forEach(count -> stranded.merge(name, count.active(), Long::sum));
        }
        return stranded;
    }

    @Override
    public Optional<String> run(Revision revision) {
        try {
            Desired before = active();
            Desired desired = checked.filter(
                            last -> last.id.equals(revision.id()) && last.own.equals(before.settings()))
                    .map(Checked::desired)
                    .orElseGet(() -> read(revision, before.settings()));
            checked = Optional.empty();
            Set<String> returning =
                    files.history().isRollback(revision.header()) ? newHosts(before, desired) : Set.of();
            engine.allowUnresolved(returning);
            engine.replace(desired);
            running = Optional.of(revision);
            optionalHosts =
                    Stream.concat(optionalHosts.stream(), returning.stream()).collect(Collectors.toSet());
            saveForNextStart(revision, desired);
            Revision.Origin origin = revision.header().origin();
            LOG.info("revision {} by {} is active: {}", revision.header().number(), origin.author(), origin.note());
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
