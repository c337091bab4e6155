// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.engine.Scheduler;
import io.weir.model.Feed;
import io.weir.model.Subscription;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Keeps the latest failed connections, and passes them to the access log. */
public final class FailureLog implements AutoCloseable {

    /**
     * How many failures of each kind are kept. The limit is per kind, so that frequent kinds cannot evict rare ones.
     */
    static final int MAX_PER_KIND = 1000;

    sealed interface Entry permits FailedConnection, Omitted {}

    /** The number of failed connections that were not logged because of the rate limit. */
    record Omitted(Instant time, long connections) implements Entry {}

    private final FailureSource source;
    private final Map<Failure, Deque<FailedConnection>> latest = new EnumMap<>(Failure.class);
    private final Feed<Entry> entries = new Feed<>();
    private final Scheduler scheduler = new Scheduler();
    private final long omittedAtStart;
    private long omitted;

    public FailureLog(FailureSource source) {
        this.source = source;
        this.omittedAtStart = source.omitted();
        this.omitted = omittedAtStart;
    }

    void start() {
        scheduler.every("failures", Duration.ofMillis(100), this::read);
        scheduler.every("omitted-failures", Duration.ofSeconds(1), this::logOmitted);
    }

    private synchronized void read() {
        source.read(connection -> {
            Deque<FailedConnection> queue = latest.computeIfAbsent(connection.failure(), _ -> new ArrayDeque<>());
            if (queue.size() == MAX_PER_KIND) {
                queue.removeFirst();
            }
            queue.addLast(connection);
            entries.tell(connection);
        });
    }

    void logOmitted() {
        long total = source.omitted();
        if (total > omitted) {
            entries.tell(new Omitted(Instant.now(), total - omitted));
        }
        omitted = total;
    }

    /** The number of failures that the per-second rate limit has dropped since this log was created. */
    public long omitted() {
        return source.omitted() - omittedAtStart;
    }

    Subscription<Entry> subscribe(int capacity) {
        return entries.subscribe(capacity);
    }

    /** Returns recent connection failures, newest first. A stalled handshake is listed even before it times out. */
    public List<FailedConnection> latest(ConnectionFilter filter, int limit) {
        List<FailedConnection> all = new ArrayList<>(
                source.pending(connection -> connection.matches(filter), Math.min(limit, MAX_PER_KIND)));
        recorded().stream().filter(connection -> connection.matches(filter)).forEach(all::add);
        return all.stream()
                .sorted(Comparator.comparing(FailedConnection::time).reversed())
                .limit(limit)
                .toList();
    }

    /** Returns the recorded failures. Unlike {@link #latest}, does not scan the flow table for pending handshakes. */
    public synchronized List<FailedConnection> recorded() {
        read();
        return latest.values().stream().flatMap(Deque::stream).toList();
    }

    @Override
    public void close() {
        scheduler.close();
    }

    public interface FailureSource {

        /** Calls {@code reader} for each connection that has failed since the previous read. Not thread-safe. */
        void read(Consumer<FailedConnection> reader);

        /** The number of failures that were counted but not recorded, because too many came in one second. */
        long omitted();

        /** Scans the flow table for up to {@code limit} handshakes that have been unanswered for several seconds. */
        List<FailedConnection> pending(Predicate<FailedConnection> filter, int limit);
    }
}
