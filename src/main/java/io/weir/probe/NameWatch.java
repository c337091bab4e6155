package io.weir.probe;

import io.weir.model.HeapNeed.AddressRoom;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.probe.NameResolver.Answer;
import io.weir.probe.NameResolver.Result;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resolves each host name immediately, and then again at its refresh interval, with a little random jitter. The TTL of
 * DNS records is ignored. If a lookup fails or finds no address, the old addresses stay in use. With a cache file, the
 * last addresses are also known after a restart.
 */
public final class NameWatch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(NameWatch.class);

    /** The maximum random shift of a DNS refresh in either direction, as a fraction of the interval. */
    private static final double JITTER = 0.05;

    private final Consumer<NameStatus> sink;
    private final NameResolver resolver;
    private final Optional<DnsCacheFile> file;
    private final InstantSource wallClock;
    final ScheduleRunner<String> runner;
    private final Map<String, WatchedName> watched = new HashMap<>();
    private final Map<String, List<IpAddress>> stored;
    private Map<String, List<IpAddress>> external = Map.of();
    private CompletableFuture<Void> saving = CompletableFuture.completedFuture(null);
    private boolean isDirty;
    private AddressRoom budget = AddressRoom.UNLIMITED;

    /** The estimated heap use of all resolved addresses, in bytes. */
    private long heapBytes;

    /** @param sink receives each lookup's result, in order. It must not block, because it runs under a lock */
    public NameWatch(Consumer<NameStatus> sink, NameResolver resolver, Optional<Path> file) {
        this(sink, resolver, file, System::nanoTime, InstantSource.system(), new Random());
    }

    NameWatch(
            Consumer<NameStatus> sink,
            NameResolver resolver,
            Optional<Path> file,
            LongSupplier clock,
            InstantSource wallClock,
            RandomGenerator random) {
        this.sink = sink;
        this.resolver = resolver;
        this.file = file.map(DnsCacheFile::new);
        this.wallClock = wallClock;
        this.runner = new ScheduleRunner<>(this, new Schedule<>(random, JITTER), clock, this::startLookup);
        this.stored = this.file.map(DnsCacheFile::read).orElseGet(TreeMap::new);
    }

    private static final class WatchedName {
        private NameStatus status;
        private NamedAddresses v4;
        private NamedAddresses v6;
        private final CompletableFuture<NameStatus> first = new CompletableFuture<>();
        private CompletableFuture<NameStatus> running = first;
        private boolean isRunning;

        WatchedName(String host, List<IpAddress> cached, List<IpAddress> removed) {
            this.status = new NameStatus(host, cached, Optional.empty(), 0, Optional.empty(), List.of(), removed);
            this.v4 = NamedAddresses.restored(Family.V4, cached, removed);
            this.v6 = NamedAddresses.restored(Family.V6, cached, removed);
        }
    }

    public NameWatch start() {
        runner.start("weir-names");
        return this;
    }

    /** Sets the memory limit for addresses. A DNS answer that would exceed the limit counts as a failed lookup. */
    public synchronized void setHeapBudget(AddressRoom other) {
        budget = other;
        heapBytes = watched.values().stream()
                .mapToLong(entry -> heapUse(entry.status))
                .sum();
    }

    /** Estimates the heap use of a host name's addresses, in bytes. */
    private long heapUse(NameStatus name) {
        // A recently removed address takes about a quarter of the memory of an active one, because it has no health
        // checks or metrics.
        return budget.need(name.host(), name.addresses().size() + name.former().size() / 4);
    }

    /** Sets the names to resolve, with the refresh interval of each. New names are looked up at once. */
    public synchronized void setNames(Map<String, Duration> refresh) {
        watched.keySet().retainAll(refresh.keySet());
        setHeapBudget(budget);
        runner.setTasks(refresh);
        refresh.keySet().forEach(host -> {
            if (!watched.containsKey(host)) {
                List<IpAddress> removed = stored.getOrDefault(DnsCacheFile.nameForRemoved(host), List.of());
                WatchedName entry = new WatchedName(host, stored.getOrDefault(host, List.of()), removed);
                watched.put(host, entry);
                heapBytes += heapUse(entry.status);
                startLookup(host);
            }
        });
    }

    /**
     * Updates the cache file with the results of the caller's own DNS lookups.
     *
     * @param names the addresses of each host name. An empty list does not overwrite the cached addresses
     */
    public synchronized void cacheExternal(Map<String, List<IpAddress>> names) {
        Map<String, List<IpAddress>> known = new HashMap<>(names);
        known.replaceAll((host, addresses) -> addresses.isEmpty() ? stored.getOrDefault(host, List.of()) : addresses);
        boolean hasChanged = names.entrySet().stream()
                .anyMatch(name -> !name.getValue().isEmpty() && !name.getValue().equals(external.get(name.getKey())));
        external = known;
        if (hasChanged && !runner.isClosed()) {
            save();
        }
    }

    /** Returns the addresses that {@link #cacheExternal} has cached for this host name, or an empty list. */
    public synchronized List<IpAddress> cachedExternal(String host) {
        return external.getOrDefault(host, List.of());
    }

    /** Returns a future for the result of a name's first lookup; empty if the name is not watched. */
    public synchronized Optional<CompletableFuture<NameStatus>> firstLookup(String host) {
        return Optional.ofNullable(watched.get(host)).map(entry -> entry.first.copy());
    }

    /** Starts a DNS lookup unless one is running, and returns its future. Empty if the name is not watched. */
    public synchronized Optional<CompletionStage<NameStatus>> resolveNow(String host) {
        WatchedName entry = watched.get(host);
        if (entry == null || runner.isClosed()) {
            return Optional.empty();
        }
        startLookup(host);
        return Optional.of(entry.running.minimalCompletionStage());
    }

    public synchronized Optional<NameStatus> status(String host) {
        return Optional.ofNullable(watched.get(host)).map(entry -> entry.status);
    }

    public synchronized SortedMap<String, NameStatus> statuses() {
        SortedMap<String, NameStatus> all = new TreeMap<>();
        watched.forEach((host, entry) -> all.put(host, entry.status));
        return all;
    }

    private void startLookup(String host) {
        WatchedName entry = watched.get(host);
        if (entry != null && !entry.isRunning && !runner.isClosed()) {
            entry.isRunning = true;
            CompletableFuture<NameStatus> future = entry.running.isDone() ? new CompletableFuture<>() : entry.running;
            entry.running = future;
            resolver.resolve(host).thenAccept(answer -> future.complete(onAnswer(host, entry, answer)));
        }
    }

    private synchronized NameStatus onAnswer(String host, WatchedName entry, Answer answer) {
        NameStatus before = entry.status;
        entry.status = applyAnswer(entry, answer);
        entry.isRunning = false;
        if (runner.isClosed() || watched.get(host) != entry) {
            return entry.status;
        }
        heapBytes += heapUse(entry.status) - heapUse(before);
        try {
            sink.accept(entry.status);
        } catch (RuntimeException e) {
            LOG.error("the result of a lookup of {} was lost", host, e);
        }
        if (!entry.status.addresses().equals(before.addresses())
                || !entry.status.former().equals(before.former())) {
            save();
        }
        if (!entry.status.refused().isEmpty() && !entry.status.refused().equals(before.refused())) {
            LOG.warn("{}: these addresses cannot be used: {}", host, String.join("; ", entry.status.refused()));
        }
        return entry.status;
    }

    /**
     * Applies a DNS answer to a name's status. If only the IPv4 or only the IPv6 lookup failed, that family keeps its
     * old addresses.
     */
    private NameStatus applyAnswer(WatchedName entry, Answer answer) {
        NameStatus before = entry.status;
        if (answer.addresses().isEmpty()) {
            return failed(before, answer.error(), answer);
        }
        NamedAddresses v4 = applyAnswer(entry.v4, answer.v4(), answer.isComplete());
        NamedAddresses v6 = applyAnswer(entry.v6, answer.v6(), answer.isComplete());
        List<IpAddress> used = Stream.concat(v4.used().stream(), v6.used().stream())
                .limit(DnsCacheFile.MAX_ADDRESSES)
                .toList();
        List<IpAddress> former =
                Stream.concat(v4.former().stream(), v6.former().stream()).toList();
        Optional<Instant> now = Optional.of(wallClock.instant());
        NameStatus next = new NameStatus(before.host(), used, now, 0, Optional.empty(), answer.refused(), former);
        long growth = heapUse(next) - heapUse(before);
        if (growth > 0 && heapBytes + growth > budget.bytes()) {
            String error = budget.shortage(heapBytes + growth);
            if (before.lastError().isEmpty()) {
                int count = next.addresses().size();
                LOG.warn("{}: its {} addresses are not used: {}", before.host(), count, error);
            }
            return failed(before, error, answer);
        }
        entry.v4 = v4;
        entry.v6 = v6;
        return next;
    }

    private static NameStatus failed(NameStatus before, String error, Answer answer) {
        return new NameStatus(
                before.host(),
                before.addresses(),
                before.lastSuccess(),
                before.consecutiveFailures() + 1,
                Optional.of(error),
                answer.refused(),
                before.former());
    }

    private static NamedAddresses applyAnswer(NamedAddresses before, Result result, boolean isComplete) {
        return result.hasFailed() ? before : before.withAnswer(result.addresses(), isComplete);
    }

    /** Writes the cache file on a background thread. If a write is in progress, another write follows it. */
    private void save() {
        if (file.isPresent() && !isDirty) {
            isDirty = true;
            saving = saving.exceptionally(_ -> null)
                    .thenRunAsync(() -> file.get().write(takeUnsaved()), Thread::startVirtualThread);
        }
    }

    private synchronized SortedMap<String, List<IpAddress>> takeUnsaved() {
        isDirty = false;
        SortedMap<String, List<IpAddress>> names = new TreeMap<>(external);
        watched.forEach((host, entry) -> names.put(host, entry.status.addresses()));
        watched.forEach((host, entry) -> DnsCacheFile.addRemoved(names, host, entry.status.former()));
        return names;
    }

    /** Stops resolving names, and waits until the cache file is written. */
    @Override
    public void close() {
        CompletableFuture<Void> lastWrite;
        synchronized (this) {
            runner.close();
            lastWrite = saving;
        }
        lastWrite.join();
    }
}
