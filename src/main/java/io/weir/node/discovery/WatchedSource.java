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
import io.weir.probe.NameStatus;
import io.weir.probe.ServiceAnswer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Follows one source. Whatever fails, the last good list stays. Times are in milliseconds. Not thread-safe. */
final class WatchedSource {

    /** How long a removed target keeps its drain. A registry may drop a server while that server restarts. */
    static final long FORMER_MS = Duration.ofMinutes(15).toMillis();

    private static final Logger LOG = LoggerFactory.getLogger(WatchedSource.class);
    private static final long RETRY_MS = 5_000;

    final TargetSource source;
    Duration refresh;

    /** The time when a configuration or a proposed change last named this source. */
    long neededAt;

    private final Optional<Path> configuration;
    private final NameResolver resolver;
    private final SequencedMap<Endpoint, Long> removedAt = new LinkedHashMap<>();
    private Optional<Listing> listing;
    private Optional<List<Entry>> entries = Optional.empty();
    private List<String> hosts = List.of();
    private Optional<String> readError = Optional.empty();
    private Optional<String> addressError = Optional.empty();
    private Optional<CompletableFuture<ServiceAnswer>> query = Optional.empty();
    private Optional<Long> readAt = Optional.empty();

    /** The file's attributes at the last poll, and when it was last read. */
    private Map<String, Object> polled = Map.of();

    private Map<String, Object> read = Map.of();

    /** The inputs of the last {@link #resolve}, which need not be repeated until they change. */
    private List<Object> resolved = List.of();

    WatchedSource(
            TargetSource source,
            Duration refresh,
            Optional<Listing> stored,
            Optional<Path> configuration,
            NameResolver resolver) {
        this.source = source;
        this.refresh = refresh;
        this.listing = stored;
        this.configuration = configuration;
        this.resolver = resolver;
    }

    /** The targets in use; empty if the source has never been read. */
    Optional<Listing> listing() {
        return listing;
    }

    /** Says what is wrong with the source, and what to do. */
    Optional<String> problem() {
        return readError.map(why -> why + consequence()).or(() -> addressError);
    }

    private String consequence() {
        return listing.isPresent() ? "; its previous targets stay in use" : "; it has no targets yet";
    }

    /** The running lookup of SRV records. */
    Optional<CompletableFuture<ServiceAnswer>> query() {
        return query;
    }

    /** The listed host names that need a lookup. */
    List<String> hosts() {
        return hosts;
    }

    /**
     * Reads the source if it is due, without waiting for DNS.
     *
     * @param isUrgent whether to read it in any case
     */
    void poll(long now, boolean isUrgent) {
        long pause = readError.isPresent() ? Math.min(RETRY_MS, refresh.toMillis()) : refresh.toMillis();
        boolean isDue = isUrgent || readAt.filter(last -> now - last < pause).isEmpty();
        switch (source.kind()) {
            case FILE -> pollFile(now, isUrgent, isDue);
            case SRV -> pollDns(now, isDue);
        }
    }

    /**
     * Reads a changed file once it has stayed the same for one poll, because its writer may not have finished. A file
     * that is replaced between all polls is being renamed into place, and is read too. Polling, unlike inotify, also
     * follows every symbolic link on the path, and works on network file systems.
     */
    private void pollFile(long now, boolean isUrgent, boolean isDue) {
        Path file = TargetFile.path(source.location(), configuration);
        Map<String, Object> before = polled;
        polled = attributes(file);
        boolean isSettled = polled.equals(before) || !before.equals(read) && !isSameFile(before, polled);
        if (!isUrgent && !(isSettled && (isDue || !polled.equals(read)))) {
            return;
        }
        try {
            List<Entry> found = Entries.ofFile(TargetFile.read(
                    file, members().map(member -> member.endpoint().port()).collect(Collectors.toSet())));
            Map<String, Object> after = attributes(file);
            if (isSameFile(polled, after) && !after.equals(polled)) {
                return; // it was written to during the read
            }
            accept(found);
        } catch (TargetFile.InvalidFileException invalid) {
            readError = Optional.of(String.valueOf(invalid.getMessage()));
        }
        read = polled;
        readAt = Optional.of(now);
    }

    private static boolean isSameFile(Map<String, Object> one, Map<String, Object> other) {
        return Objects.equals(one.get("ino"), other.get("ino"));
    }

    private static Map<String, Object> attributes(Path file) {
        try {
            return Files.readAttributes(file, "unix:dev,ino,size,ctime");
        } catch (IOException unreadable) {
            return Map.of(); // reading the file reports the reason
        }
    }

    private void pollDns(long now, boolean isDue) {
        if (query.isEmpty() && isDue) {
            query = Optional.of(resolver.services(source.location()));
            readAt = Optional.of(now);
        }
        query.filter(CompletableFuture::isDone).ifPresent(done -> {
            query = Optional.empty();
            switch (done.join()) {
                case ServiceAnswer.Found found -> accept(Entries.ofServices(found.services(), addressesInUse()));
                case ServiceAnswer.Failed failed ->
                    readError = Optional.of("cannot get the SRV records of " + source.location() + " (" + failed.why()
                            + "): check the name and the DNS server");
            }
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

    private Stream<Member> members() {
        return listing.stream().flatMap(known -> known.members().stream());
    }

    private Map<String, List<IpAddress>> addressesInUse() {
        return members()
                .filter(member -> member.host().isPresent())
                .collect(Collectors.groupingBy(
                        member -> member.host().orElseThrow(),
                        Collectors.mapping(member -> member.endpoint().address(), Collectors.toList())));
    }

    /**
     * Combines the listed targets with the addresses of their host names. A name keeps its previous addresses until a
     * lookup finds others.
     *
     * @param shortage says why the heap has no room for a given number of targets; empty if it has
     */
    void resolve(Function<String, Optional<NameStatus>> names, IntFunction<Optional<String>> shortage, long now) {
        Map<String, NameStatus> statuses = new LinkedHashMap<>();
        hosts.forEach(host -> names.apply(host).ifPresent(status -> statuses.put(host, status)));
        List<Object> inputs = List.of(entries, statuses);
        if (entries.isPresent() && (!inputs.equals(resolved) || addressError.isPresent())) {
            resolved = inputs;
            Map<String, List<IpAddress>> addresses = new HashMap<>(addressesInUse());
            statuses.values().stream()
                    .filter(status -> !status.isUnresolved())
                    .forEach(status -> addresses.put(status.host(), status.addresses()));
            List<Member> next = Entries.members(entries.get(), host -> addresses.getOrDefault(host, List.of()));
            Optional<String> refusal = next.size() > Group.MAX_TARGETS
                    ? Optional.of("it has " + next.size() + " targets: list at most " + Group.MAX_TARGETS)
                    : shortage.apply(next.size())
                            .filter(_ -> next.size() > members().count());
            if (refusal.isEmpty() && (!next.isEmpty() || entries.get().isEmpty())) {
                use(next, now);
            }
            addressError = refusal.map(why -> source.text() + ": " + why + consequence())
                    .or(() -> statuses.values().stream()
                            .flatMap(status -> lookupError(status, addresses.containsKey(status.host())).stream())
                            .findFirst());
        }
        if (removedAt.values().removeIf(since -> now - since > FORMER_MS)) {
            use(members().toList(), now);
        }
    }

    private Optional<String> lookupError(NameStatus name, boolean hasAddresses) {
        return name.lastError()
                .map(why -> source.text() + " lists " + name.host() + ", whose lookup fails (" + why
                        + "): correct the name, or add it to DNS"
                        + (hasAddresses ? "; its previous addresses stay in use" : ""));
    }

    private void use(List<Member> next, long now) {
        Set<Endpoint> gone = members().map(Member::endpoint).collect(Collectors.toCollection(HashSet::new));
        long added = next.stream()
                .filter(member -> !gone.contains(member.endpoint()))
                .count();
        next.forEach(member -> gone.remove(member.endpoint()));
        if (added > 0 || !gone.isEmpty()) {
            LOG.info(
                    "{} lists {}: {} added, {} removed",
                    source.text(),
                    Plural.of(next.size(), "target"),
                    added,
                    gone.size());
        }
        gone.forEach(endpoint -> removedAt.put(endpoint, now));
        next.forEach(member -> removedAt.remove(member.endpoint()));
        while (removedAt.size() > Group.MAX_TARGETS) {
            removedAt.pollFirstEntry();
        }
        Optional<Listing> changed = Optional.of(new Listing(next, removedAt.keySet()));
        listing = changed.equals(listing) ? listing : changed; // the same instance is cheap to compare
    }
}
