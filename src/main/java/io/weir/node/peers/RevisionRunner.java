// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.revision.ConfigFrame.Verdict;
import io.weir.cluster.revision.LocalRevisions.Runner;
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

    final String nodeName;

    private final EngineOperations engine;
    private final UnaryOperator<Set<String>> unresolved;
    private final DataPathCounts counts;
    private final Optional<Path> listDir;
    private final RevisionFiles files;
    private Optional<Revision> running;

    /** A failed DNS lookup is tolerated for these host names, so that a rollback works while DNS is down. */
    private Set<String> optionalHosts;

    private Optional<Validated> validated = Optional.empty();

    private record Validated(String id, Settings local, Desired desired) {}

    record Built(String text, Desired desired) {}

    RevisionRunner(
            StoredRevisions initial,
            EngineOperations engine,
            UnaryOperator<Set<String>> unresolved,
            DataPathCounts counts,
            String nodeName) {
        this.nodeName = nodeName;
        this.engine = engine;
        this.unresolved = unresolved;
        this.counts = counts;
        this.listDir = initial.listDir();
        this.files = initial.files();
        this.running = initial.revision();
        this.optionalHosts = initial.optionalHosts();
        running.ifPresent(revision -> saveForNextStart(revision, initial.desired()));
    }

    private void saveForNextStart(Revision revision, Desired desired) {
        Map<Path, Prefixes> unstored = StoredList.usedBy(desired);
        unstored.keySet().removeAll(StoredList.extract(revision.text(), "").keySet());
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
        if (revision.encoded().getBytes(StandardCharsets.UTF_8).length > Revision.MAX_BYTES) {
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

    Desired read(String text, String name, Settings local) {
        return SharedText.read(text, name, local, listDir, StoredList.usedBy(active()))
                .runnable();
    }

    private Desired read(Revision revision, Settings local) {
        return StoredRevisions.read(revision, local, listDir, StoredList.usedBy(active()));
    }

    /** @throws io.weir.config.ConfigException if an access list file is invalid */
    ListUpdate readLists() {
        return ListUpdate.read(running.map(Revision::text).orElse(""), StoredList.usedBy(active()), listDir, nodeName);
    }

    /** Changes this node's own settings. The cluster-wide configuration stays as it is. */
    void applyLocal(Desired local) {
        engine.replace(withRevision(local));
    }

    Desired withRevision(Desired local) {
        return running.map(revision -> read(revision, local.settings()))
                .orElse(new Desired(List.of(), local.settings()));
    }

    /**
     * Parses a configuration and embeds its access lists in the text.
     *
     * @throws ConfigException if the text is invalid
     */
    Built build(String text, String name, Optional<Revision> head) {
        Map<Path, StoredList> byFile =
                StoredList.extract(head.map(Revision::text).orElse(""), name);
        StoredList.extract(text, name).forEach((file, list) -> {
            requireIntact(list, name);
            byFile.merge(file, list, (old, given) -> old.checksum() == given.checksum() ? old : given);
        });
        Desired desired = read(StoredList.embed(text, byFile.values()), name);
        return new Built(StoredList.embed(SharedText.of(StoredList.strip(text)), usedLists(desired, byFile)), desired);
    }

    /** Throws if the access list is corrupt. */
    private static void requireIntact(StoredList list, String name) {
        try {
            var _ = list.prefixes();
        } catch (IllegalArgumentException e) {
            throw new ConfigException(name, List.of(new ConfigError("", 0, String.valueOf(e.getMessage()))));
        }
    }

    /** Returns the running configuration's text, edited to match {@code after}. */
    String patchText(Desired after) {
        String text = runningText();
        List<StoredList> stored = usedLists(after, StoredList.extract(text, ""));
        Function<String, Desired> parser = candidate -> read(StoredList.embed(candidate, stored), "");
        String patched = SharedText.patch(StoredList.strip(text), active(), after, parser);
        return StoredList.embed(patched, stored);
    }

    String withLists(Map<Path, Prefixes> changed) {
        Map<Path, Prefixes> byFile = StoredList.usedBy(active());
        byFile.replaceAll(changed::getOrDefault);
        return StoredList.embed(runningText(), toStoredLists(byFile.values(), StoredList.extract(runningText(), "")));
    }

    private String runningText() {
        return running.map(Revision::text).orElse("{:proxies []}\n");
    }

    private List<StoredList> usedLists(Desired desired, Map<Path, StoredList> stored) {
        return toStoredLists(StoredList.usedBy(desired).values(), stored);
    }

    private List<StoredList> toStoredLists(Collection<Prefixes> prefixLists, Map<Path, StoredList> stored) {
        Collection<Prefixes> active = StoredList.usedBy(active()).values();
        return prefixLists.stream()
                .map(list -> list.file()
                        .map(stored::get)
                        .filter(line -> line.checksum() == list.checksum())
                        .orElseGet(() -> active.contains(list)
                                ? StoredList.of(list)
                                : StoredList.of(list, nodeName, System.currentTimeMillis())))
                .toList();
    }

    @Override
    public Verdict check(Revision revision, boolean isDryRun) {
        try {
            Desired before = active();
            Desired desired = read(revision, before.settings());
            // A rollback must work even while DNS is down, so validate it with the last known DNS results.
            Optional<String> refusal = files.history().isRollback(revision.header())
                    ? TrialPlan.capacityError(engine.dryRunWithoutDns(desired))
                    : lookupError(newHosts(before, desired)).or(() -> TrialPlan.capacityError(engine.dryRun(desired)));
            validated = Optional.of(new Validated(revision.id(), before.settings(), desired));
            return new Verdict(revision.id(), refusal.orElse(""), isDryRun ? countStranded(desired) : Map.of());
        } catch (RuntimeException e) {
            return new Verdict(revision.id(), firstLine(e), Map.of());
        }
    }

    private Optional<String> lookupError(Set<String> hosts) {
        return unresolved.apply(hosts).stream().sorted().findFirst().map(TargetFile::unresolvedError);
    }

    private static Set<String> newHosts(Desired before, Desired after) {
        Set<String> hosts = hosts(after);
        hosts.removeAll(hosts(before));
        return hosts;
    }

    private Map<String, Long> countStranded(Desired next) {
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
                    .flatMap(key -> Stream.ofNullable(connections.get(key)))
                    .forEach(count -> stranded.merge(name, count.active(), Long::sum));
        }
        return stranded;
    }

    @Override
    public Optional<String> run(Revision revision) {
        try {
            Desired before = active();
            Desired desired = validated
                    .filter(last -> last.id.equals(revision.id()) && last.local.equals(before.settings()))
                    .map(Validated::desired)
                    .orElseGet(() -> read(revision, before.settings()));
            validated = Optional.empty();
            Set<String> restoredHosts =
                    files.history().isRollback(revision.header()) ? newHosts(before, desired) : Set.of();
            engine.allowUnresolved(restoredHosts);
            engine.replace(desired);
            running = Optional.of(revision);
            optionalHosts = Stream.concat(optionalHosts.stream(), restoredHosts.stream())
                    .collect(Collectors.toSet());
            saveForNextStart(revision, desired);
            Revision.Origin origin = revision.header().origin();
            LOG.info("revision {} by {} is active: {}", revision.header().number(), origin.author(), origin.note());
            Changes.between(before, desired).stream()
                    .limit(LOGGED_CHANGES)
                    .forEach(change -> LOG.info("  {}", change.detailedLine()));
            return Optional.empty();
        } catch (RuntimeException e) {
            return Optional.of(firstLine(e));
        }
    }

    private static String firstLine(RuntimeException e) {
        return String.valueOf(e.getMessage()).lines().findFirst().orElse(e.toString());
    }
}
