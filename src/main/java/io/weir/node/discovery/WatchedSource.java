// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.config.TargetFile;
import io.weir.engine.facts.Listing;
import io.weir.engine.facts.Listing.Member;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Plural;
import io.weir.model.TargetSource;
import io.weir.node.discovery.Entries.Entry;
import io.weir.probe.NameResolver;
import io.weir.probe.NameResolver.ServiceAnswer;
import io.weir.probe.NameStatus;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches one source of targets: a file or an SRV record. If reading the source fails, the last good list of targets
 * stays in use. Times are in milliseconds. Not thread-safe.
 */
final class WatchedSource {

    /**
     * How long Weir remembers a target after it disappears from service discovery. If a drained target returns in this
     * time, it stays drained. The time begins again when Weir restarts.
     */
    static final long RETENTION_MS = Duration.ofMinutes(15).toMillis();

    private static final Logger LOG = LoggerFactory.getLogger(WatchedSource.class);
    private static final long RETRY_MS = 5_000;

    /** Report a problem if reading a file takes longer than this. */
    private static final long READ_STALL_MS = 10_000;

    /** How long to wait for new host names to resolve before a changed target list is used anyway. */
    private static final long DNS_WAIT_MS = 1_000;

    Duration refresh;

    /** When this source was last needed, either by the running configuration or by a proposed change. */
    long neededAt;

    private final TargetSource source;
    private final Optional<PolledFile> file;
    private final Executor fileReader;
    private final NameResolver resolver;
    private final SequencedMap<Endpoint, Long> removedAt = new LinkedHashMap<>();
    private Optional<Listing> listing;
    private Optional<List<Entry>> entries = Optional.empty();
    private List<String> hosts = List.of();
    private Optional<String> readError = Optional.empty();
    private Optional<String> addressError = Optional.empty();
    private Optional<CompletableFuture<ReadResult>> pendingRead = Optional.empty();
    private long readStartedAt;
    private Optional<Long> readAt = Optional.empty();

    /** The inputs of the last call of {@link #resolve}. A call with the same inputs does not rebuild the list. */
    private List<Object> lastInputs = List.of();

    private Optional<Long> awaitingNamesSince = Optional.empty();

    sealed interface ReadResult {

        record Found(List<Entry> entries) implements ReadResult {}

        record Failed(String message) implements ReadResult {}

        /** The file was skipped, because it is unchanged or may be half written. */
        record Skipped() implements ReadResult {}
    }

    WatchedSource(
            TargetSource source,
            Duration refresh,
            Optional<Listing> stored,
            Optional<Path> configFile,
            Executor fileReader,
            NameResolver resolver,
            long now) {
        this.source = source;
        this.refresh = refresh;
        this.listing = stored;
        stored.orElse(Listing.EMPTY).former().forEach(endpoint -> removedAt.put(endpoint, now));
        this.file = source.kind() == TargetSource.Kind.FILE
                ? Optional.of(new PolledFile(TargetFile.path(source.location(), configFile)))
                : Optional.empty();
        this.fileReader = fileReader;
        this.resolver = resolver;
    }

    Optional<Listing> listing() {
        return listing;
    }

    Optional<String> problem(long now) {
        return file.filter(_ -> pendingRead.isPresent() && now - readStartedAt > READ_STALL_MS)
                .map(blocked -> "cannot read " + blocked.path + " (its file system does not respond): check the mount")
                .or(() -> readError)
                .map(error -> error + errorSuffix())
                .or(() -> addressError);
    }

    private String errorSuffix() {
        return listing.isPresent() ? "; its previous targets stay in use" : "; it has no targets yet";
    }

    /** The listed host names that need a lookup. */
    List<String> hosts() {
        return hosts;
    }

    /**
     * Starts to read the target list in the background, if a refresh is due or {@code isUrgent} is true. Call {@link
     * #finishRead} to get the result. This method never blocks.
     */
    void startRead(long now, boolean isUrgent) {
        long pause = readError.isPresent() ? Math.min(RETRY_MS, refresh.toMillis()) : refresh.toMillis();
        boolean isDue = isUrgent || readAt.filter(last -> now - last < pause).isEmpty();
        if (pendingRead.isEmpty()) {
            readStartedAt = now;
        }
        if (file.isPresent() && (pendingRead.isEmpty() || isUrgent)) {
            pendingRead = Optional.of(poll(file.get(), isUrgent, isDue));
        } else if (pendingRead.isEmpty() && isDue) {
            pendingRead = Optional.of(lookUp());
        }
    }

    Optional<CompletableFuture<ReadResult>> pendingRead() {
        return pendingRead;
    }

    private CompletableFuture<ReadResult> poll(PolledFile polled, boolean isUrgent, boolean isDue) {
        List<Member> known = members();
        Supplier<Set<Integer>> ports =
                () -> known.stream().map(member -> member.endpoint().port()).collect(Collectors.toSet());
        // If a poll is already running, queue this one behind it. The running poll may miss a recent edit.
        return pendingRead
                .orElseGet(() -> CompletableFuture.completedFuture(new ReadResult.Skipped()))
                .thenApplyAsync(_ -> polled.poll(isUrgent, isDue, ports), fileReader);
    }

    private CompletableFuture<ReadResult> lookUp() {
        Map<String, List<IpAddress>> before = addressesInUse();
        return resolver.services(source.location()).thenApply(answer -> switch (answer) {
            case ServiceAnswer.Found found -> new ReadResult.Found(Entries.ofServices(found.services(), before));
            case ServiceAnswer.Failed failed ->
                new ReadResult.Failed("cannot get the SRV records of " + source.location() + " (" + failed.error()
                        + "): check the name and the DNS server");
        });
    }

    void finishRead() {
        pendingRead.filter(CompletableFuture::isDone).ifPresent(done -> {
            pendingRead = Optional.empty();
            switch (done.join()) {
                case ReadResult.Found found -> accept(found.entries());
                case ReadResult.Failed failed -> readError = Optional.of(failed.message());
                case ReadResult.Skipped _ -> {
                    return;
                }
            }
            readAt = Optional.of(readStartedAt);
        });
    }

    private void accept(List<Entry> found) {
        readError = Optional.empty();
        entries = Optional.of(found);
        hosts = found.stream()
                .filter(entry -> entry.addresses().isEmpty())
                .flatMap(entry -> entry.host().stream())
                .distinct()
                .limit(Group.MAX_TARGETS)
                .toList();
    }

    private List<Member> members() {
        return listing.orElse(Listing.EMPTY).members();
    }

    private Map<String, List<IpAddress>> addressesInUse() {
        return members().stream()
                .filter(member -> member.host().isPresent())
                .collect(Collectors.groupingBy(
                        member -> member.host().orElseThrow(),
                        Collectors.mapping(member -> member.endpoint().address(), Collectors.toList())));
    }

    /**
     * Replaces the host names in the target list with their IP addresses. If a name does not resolve, it keeps its
     * previous addresses.
     *
     * @param heapError returns an error if the heap has no room for the given number of targets
     */
    void resolve(Function<String, Optional<NameStatus>> names, IntFunction<Optional<String>> heapError, long now) {
        Map<String, NameStatus> statuses = new LinkedHashMap<>();
        hosts.forEach(host -> names.apply(host).ifPresent(status -> statuses.put(host, status)));
        if (awaitsNewNames(statuses.values(), now)) {
            return;
        }
        List<Object> inputs = List.of(entries, statuses);
        if (entries.isPresent() && (!inputs.equals(lastInputs) || addressError.isPresent())) {
            lastInputs = inputs;
            Map<String, List<IpAddress>> addresses = new HashMap<>(addressesInUse());
            statuses.values().stream()
                    .filter(status -> !status.isUnresolved())
                    .forEach(status -> addresses.put(status.host(), status.addresses()));
            List<Member> next = Entries.members(entries.get(), host -> addresses.getOrDefault(host, List.of()));
            Optional<String> refusal = next.size() > Group.MAX_TARGETS
                    ? Optional.of("it has " + next.size() + " targets: list at most " + Group.MAX_TARGETS)
                    : heapError
                            .apply(next.size())
                            .filter(_ -> next.size() > members().size());
            if (refusal.isEmpty() && (!next.isEmpty() || entries.get().isEmpty())) {
                setMembers(next, now);
            }
            addressError = refusal.map(error -> source.text() + ": " + error + errorSuffix())
                    .or(() -> statuses.values().stream()
                            .flatMap(status -> lookupError(status, addresses.containsKey(status.host())).stream())
                            .findFirst());
        }
        if (removedAt.values().removeIf(since -> now - since > RETENTION_MS)) {
            setMembers(members(), now);
        }
    }

    /** Whether new host names are still being resolved. We wait briefly, so that all new targets are added together. */
    private boolean awaitsNewNames(Collection<NameStatus> names, long now) {
        boolean isPending = names.stream()
                .anyMatch(name -> name.isUnresolved() && name.lastError().isEmpty());
        awaitingNamesSince = isPending ? Optional.of(awaitingNamesSince.orElse(now)) : Optional.empty();
        return awaitingNamesSince.filter(since -> now - since < DNS_WAIT_MS).isPresent();
    }

    private Optional<String> lookupError(NameStatus name, boolean hasAddresses) {
        return name.lastError()
                .map(error -> source.text() + " lists " + name.host() + ", whose lookup fails (" + error
                        + "): correct the name, or add it to DNS"
                        + (hasAddresses ? "; its previous addresses stay in use" : ""));
    }

    private void setMembers(List<Member> next, long now) {
        Set<Endpoint> removed = members().stream().map(Member::endpoint).collect(Collectors.toCollection(HashSet::new));
        int added = 0;
        for (Member member : next) {
            added += removed.remove(member.endpoint()) ? 0 : 1;
            removedAt.remove(member.endpoint());
        }
        if (added > 0 || !removed.isEmpty()) {
            String count = Plural.of(next.size(), "target");
            LOG.info("{} lists {}: {} added, {} removed", source.text(), count, added, removed.size());
        }
        removed.forEach(endpoint -> removedAt.put(endpoint, now));
        while (removedAt.size() > Group.MAX_TARGETS) {
            removedAt.pollFirstEntry();
        }
        Optional<Listing> changed = Optional.of(new Listing(next, removedAt.keySet()));
        // If nothing has changed, keep the old Listing object. Comparing an object with itself is fast.
        listing = changed.equals(listing) ? listing : changed;
    }
}
