// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.engine.Scheduler;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Listing;
import io.weir.model.Desired;
import io.weir.model.Heap;
import io.weir.model.HeapNeed.AddressRoom;
import io.weir.model.Outage;
import io.weir.model.Proxy;
import io.weir.model.TargetSource;
import io.weir.node.discovery.WatchedSource.ReadResult;
import io.weir.probe.NameResolver;
import io.weir.probe.NameStatus;
import io.weir.probe.NameWatch;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.BinaryOperator;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Discovers targets by watching SRV records and files. Each file is read on its own thread, so a hung file system
 * blocks nothing else.
 */
public final class Discovery implements AutoCloseable {

    /** The polling interval. Noticing a changed file can take two intervals; see {@link PolledFile}. */
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    /** How long a poll waits for SRV lookups and file reads. A later poll picks up any late results. */
    private static final Duration POLL_WAIT = Duration.ofMillis(50);

    /** The timeout for each of the two steps of {@link #load}: reading the sources, and resolving host names. */
    private static final Duration LOAD_TIMEOUT = Duration.ofSeconds(15);

    /** How long to keep watching an unused SRV name or target file. A pending configuration may still need it. */
    private static final Duration UNUSED_TTL = Duration.ofMinutes(1);

    private static final BinaryOperator<Duration> SHORTER = BinaryOperator.minBy(Duration::compareTo);

    private final Consumer<Event.Discovered> engine;
    private final NameResolver resolver;
    private final Optional<Path> configFile;
    private final ListingsFile file;
    private final LongSupplier clock;
    private final NameWatch names;
    private final Scheduler scheduler = new Scheduler();
    private final Executor fileReader;
    private final Map<String, WatchedSource> watched = new TreeMap<>();
    private Map<String, Duration> hosts = Map.of();
    private boolean isStarted;
    private boolean isClosed;
    private volatile Configured configured = new Configured(Map.of(), AddressRoom.UNLIMITED);
    private volatile Map<String, Listing> listings = Map.of();
    private volatile Map<String, String> problems = Map.of();
    private volatile Optional<String> storageError = Optional.empty();

    private Map<String, Listing> stored = Map.of();

    private record Configured(Map<String, Duration> sources, AddressRoom budget) {}

    /**
     * @param configFile the node's configuration file. Relative paths start at its directory
     * @param store the file in which the discovered targets are saved for the next start
     * @param clock the time in milliseconds
     */
    public Discovery(
            Consumer<Event.Discovered> engine,
            NameResolver resolver,
            Optional<Path> configFile,
            Path store,
            LongSupplier clock,
            Executor fileReader) {
        this.fileReader = fileReader;
        this.engine = engine;
        this.resolver = resolver;
        this.configFile = configFile;
        this.file = new ListingsFile(store);
        this.clock = clock;
        this.names = new NameWatch(_ -> {}, resolver, Optional.empty());
    }

    /**
     * Returns an executor for reading target files. It uses platform threads, because a blocked file read would pin a
     * virtual thread's carrier. Idle threads exit by themselves.
     */
    public static Executor fileReader() {
        return Executors.newCachedThreadPool(
                Thread.ofPlatform().name("weir-target-file").daemon().factory());
    }

    /** Sets the SRV names and target files to watch, without blocking. Call {@link #load} to start reading them. */
    public void configure(Desired desired) {
        Map<String, Duration> sources = new HashMap<>();
        desired.proxies().stream()
                .flatMap(Proxy::names)
                .filter(name -> TargetSource.of(name).isPresent())
                .forEach(name -> sources.merge(name.host(), name.refresh(), SHORTER));
        configured = new Configured(
                sources, sources.isEmpty() ? AddressRoom.UNLIMITED : AddressRoom.of(desired, Heap.LIMIT));
    }

    /** Loads the discovery sources at startup. If a source is unreadable, uses its saved target list. */
    public Map<String, String> start(Desired desired) {
        configure(desired);
        Set<String> sources = configured.sources().keySet();
        if (sources.isEmpty()) {
            file.write(Map.of()); // delete the saved target lists, or a later configuration could use stale ones
            return Map.of();
        }
        return load(sources, file.read());
    }

    /**
     * Starts watching new target files and SRV names. Waits until their targets are read and resolved, and reports the
     * targets to the engine.
     *
     * @param hostsAndSources the files and SRV names to load. Plain host names are ignored
     * @return an error message for each file or SRV name that could not be loaded
     */
    public Map<String, String> load(Collection<String> hostsAndSources) {
        return load(hostsAndSources, Map.of());
    }

    private Map<String, String> load(Collection<String> hostsAndSources, Map<String, Listing> restored) {
        List<TargetSource> sources = hostsAndSources.stream()
                .flatMap(text -> TargetSource.parse(text).stream())
                .toList();
        if (sources.isEmpty()) {
            return Map.of();
        }
        List<WatchedSource> added = watch(sources, restored);
        if (!added.isEmpty()) {
            await(runningReads(added), LOAD_TIMEOUT);
            update();
            await(firstLookups(added), LOAD_TIMEOUT);
            update();
        }
        return sources.stream()
                .map(TargetSource::text)
                .distinct()
                .filter(source -> !listings.containsKey(source))
                .collect(Collectors.toMap(
                        source -> source, source -> problems.getOrDefault(source, source + " has no targets yet")));
    }

    private synchronized List<CompletableFuture<ReadResult>> runningReads(Collection<WatchedSource> sources) {
        return sources.stream().flatMap(source -> source.pendingRead().stream()).toList();
    }

    private synchronized List<CompletableFuture<NameStatus>> firstLookups(List<WatchedSource> sources) {
        return sources.stream()
                .flatMap(source -> source.hosts().stream())
                .flatMap(host -> names.firstLookup(host).stream())
                .toList();
    }

    /** Waits for the futures, up to the timeout. {@link #update} handles their results and errors later. */
    private static void await(List<? extends CompletableFuture<?>> futures, Duration timeout) {
        CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new))
                .exceptionally(_ -> null)
                .completeOnTimeout(null, timeout.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    /** Starts watching the given SRV names and target files. Returns those that were not already in use. */
    private synchronized List<WatchedSource> watch(List<TargetSource> sources, Map<String, Listing> restored) {
        if (!isStarted && !isClosed) {
            isStarted = true;
            names.start();
            scheduler
                    .every("discovery", POLL_INTERVAL, this::poll)
                    .every("discovery-store", POLL_INTERVAL, this::store);
        }
        List<WatchedSource> added = new ArrayList<>();
        for (TargetSource source : sources) {
            String text = source.text();
            boolean isInUse = watched.containsKey(text) && sources().containsKey(text);
            Optional<Listing> saved = Optional.ofNullable(restored.get(text));
            WatchedSource entry = watched.computeIfAbsent(
                    text,
                    _ -> new WatchedSource(
                            source, UNUSED_TTL, saved, configFile, fileReader, resolver, clock.getAsLong()));
            entry.neededAt = clock.getAsLong();
            if (!isInUse) {
                entry.startRead(clock.getAsLong(), true);
                added.add(entry);
            }
        }
        return added;
    }

    void poll() {
        await(startReads(), POLL_WAIT);
        update();
    }

    private synchronized List<CompletableFuture<ReadResult>> startReads() {
        long now = clock.getAsLong();
        configured.sources().forEach((text, refresh) -> {
            WatchedSource source = watched.get(text);
            if (source != null) {
                source.neededAt = now;
                source.refresh = refresh;
            }
        });
        watched.values().removeIf(source -> now - source.neededAt > UNUSED_TTL.toMillis());
        watched.values().forEach(source -> source.startRead(now, false));
        return runningReads(watched.values());
    }

    private synchronized void update() {
        long now = clock.getAsLong();
        Map<String, Duration> listed = new HashMap<>();
        for (WatchedSource source : watched.values()) {
            source.finishRead();
            source.hosts().forEach(host -> listed.merge(host, source.refresh, SHORTER));
        }
        if (!listed.equals(hosts)) {
            hosts = listed;
            names.setNames(listed);
        }
        Map<String, Listing> lists = new HashMap<>(listings);
        lists.keySet().retainAll(watched.keySet());
        Map<String, String> newProblems = new TreeMap<>();
        watched.forEach((text, source) -> {
            source.resolve(names::status, size -> heapError(text, size, lists), now);
            source.listing().ifPresent(listing -> lists.put(text, listing));
            source.problem(now).ifPresent(problem -> newProblems.put(text, problem));
        });
        problems = newProblems;
        if (!lists.equals(listings)) {
            listings = Map.copyOf(lists);
            engine.accept(new Event.Discovered(listings));
        }
    }

    private Optional<String> heapError(String source, int size, Map<String, Listing> lists) {
        AddressRoom budget = configured.budget();
        long neededBytes = budget.need(source, size);
        for (Map.Entry<String, Listing> other : lists.entrySet()) {
            if (!other.getKey().equals(source)) {
                neededBytes +=
                        budget.need(other.getKey(), other.getValue().members().size());
            }
        }
        return neededBytes > budget.bytes() ? Optional.of(budget.shortage(neededBytes)) : Optional.empty();
    }

    private void store() {
        Map<String, Listing> current = listings;
        if (!stored.equals(current)) {
            storageError = file.write(current);
            stored = storageError.isEmpty() ? current : stored;
        }
    }

    /** Returns the current problems of the configured discovery sources. Never blocks. */
    public List<Outage> outages() {
        return problems.entrySet().stream()
                .filter(problem -> configured.sources().containsKey(problem.getKey()))
                .map(problem -> new Outage(Outage.Kind.DISCOVERY_FAILED, problem.getKey(), problem.getValue()))
                .toList();
    }

    /** The configured sources, each with its refresh interval. */
    public Map<String, Duration> sources() {
        return configured.sources();
    }

    public Map<String, Listing> listings() {
        return listings;
    }

    public Optional<String> storageError() {
        return storageError;
    }

    @Override
    public void close() {
        synchronized (this) {
            isClosed = true;
        }
        scheduler.close();
        names.close();
        store();
    }
}
