package io.weir.node.operations;

import io.weir.api.Connections;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import io.weir.stats.ConnectionFilter;
import io.weir.stats.Connections.Entry;
import io.weir.stats.Connections.Page;
import io.weir.stats.Connections.Totals;
import io.weir.stats.Cursor;
import io.weir.stats.IndexLookup;
import io.weir.stats.TrackedFlows;
import io.weir.stats.TrackedFlows.TrackedFlow;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Lists, counts and ends the connections in the flow table.
 *
 * <p>Scanning the flow table for every page of a list would be too slow. So the pages come from a snapshot, and may
 * miss new connections. Snapshots use up to 250 MB off-heap.
 */
public final class TrackedConnections implements Connections {

    private static final int END_BATCH = 1024;

    /** A listing caches up to this many connection keys (42 MB) for its later pages. */
    private static final int READ_AHEAD = 1 << 20;

    private static final int GROWTH_FACTOR = 4;

    /** How many connections to look up at a time. */
    private static final int LOOKUP_BATCH = 1024;

    private static final int MAX_CACHED_LISTINGS = 4;

    private static final Duration CACHE_TTL = Duration.ofSeconds(30);

    private final TrackedFlows flows;
    private final IndexLookup names;
    private final int readAhead;
    private final Executor evictor;
    private final Deque<CachedListing> cache = new ArrayDeque<>();

    private record CachedListing(ConnectionFilter filter, Cursor after, Listing listing) {}

    public TrackedConnections(TrackedFlows flows, IndexLookup names) {
        this(flows, names, READ_AHEAD, CompletableFuture.delayedExecutor(CACHE_TTL.toSeconds(), TimeUnit.SECONDS));
    }

    /** @param evictor runs the task that evicts a cached list of connections, after a delay */
    TrackedConnections(TrackedFlows flows, IndexLookup names, int readAhead, Executor evictor) {
        this.flows = flows;
        this.names = names;
        this.readAhead = readAhead;
        this.evictor = evictor;
    }

    @Override
    public Totals totals(ConnectionFilter filter) {
        Map<Flow.State, Long> states = new EnumMap<>(Flow.State.class);
        long[] traffic = new long[4];
        forEachMatch(filter, tracked -> {
            if (tracked.isHidden()) {
                return;
            }
            states.merge(tracked.flow().state(), 1L, Long::sum);
            tracked.flow().totals().ifPresent(totals -> {
                traffic[0] += totals.packetsToTarget();
                traffic[1] += totals.bytesToTarget();
                traffic[2] += totals.packetsToClient();
                traffic[3] += totals.bytesToClient();
            });
        });
        long count = states.values().stream().mapToLong(Long::longValue).sum();
        return new Totals(count, states, new Flow.Totals(traffic[0], traffic[1], traffic[2], traffic[3]));
    }

    @Override
    public long end(ConnectionFilter filter) {
        List<Flow> batch = new ArrayList<>();
        long[] ended = {0};
        forEachMatch(filter, tracked -> {
            batch.add(tracked.flow());
            // A hidden flow has already closed or timed out, and is ended only so that traffic cannot revive it.
            ended[0] += tracked.isHidden() ? 0 : 1;
            if (batch.size() == END_BATCH) {
                flows.end(batch);
                batch.clear();
            }
        });
        flows.end(batch);
        return ended[0];
    }

    private void forEachMatch(ConnectionFilter filter, Consumer<TrackedFlow> visitor) {
        flows.walk(tracked -> {
            if (filter.matches(entry(tracked))) {
                visitor.accept(tracked);
            }
            return true;
        });
    }

    private Entry entry(TrackedFlow tracked) {
        return new Entry(tracked.flow(), names.proxy(tracked.proxy()), names.target(tracked.target()));
    }

    @Override
    public Page list(ConnectionFilter filter, Optional<Cursor> after, int limit) {
        if (limit < 1) {
            throw new IllegalArgumentException("the page size is " + limit + ", but must be 1 or more");
        }
        // Most callers request only the first page, so prefetch only a few keys for that page.
        Listing listing = after.map(key -> take(filter, key).orElseGet(() -> new Listing(filter, after, readAhead)))
                .orElseGet(() -> new Listing(filter, after, (int) Math.min(2 * (limit + 1L), readAhead)));
        boolean isCached = false;
        try {
            Page page = listing.next(limit);
            if (page.next().isPresent() && after.isPresent()) {
                addToCache(new CachedListing(filter, page.next().get(), listing));
                isCached = true;
            } else {
                // Evict any next page that an earlier query has cached, so that this caller gets a fresh one.
                page.next().flatMap(next -> take(filter, next)).ifPresent(Listing::close);
            }
            return page;
        } finally {
            if (!isCached) {
                listing.close();
            }
        }
    }

    /** Removes and returns the newest cached listing for this query. Older listings may lack recent connections. */
    private synchronized Optional<Listing> take(ConnectionFilter filter, Cursor after) {
        Optional<CachedListing> found = cache.reversed().stream()
                .filter(cached ->
                        cached.after().equals(after) && cached.filter().equals(filter))
                .findFirst();
        found.ifPresent(cache::remove);
        return found.map(CachedListing::listing);
    }

    private synchronized void addToCache(CachedListing cached) {
        cache.add(cached);
        if (cache.size() > MAX_CACHED_LISTINGS) {
            evict(cache.getFirst());
        }
        evictor.execute(() -> evict(cached));
    }

    private synchronized void evict(CachedListing cached) {
        if (cache.remove(cached)) {
            cached.listing().close();
        }
    }

    private final class Listing {
        private final ConnectionFilter filter;
        private int capacity;
        private Optional<SortedCursors> buffer = Optional.empty();

        private Optional<Cursor> lastKey;

        /** The key of the next page's first connection. It is read ahead to find out whether a next page exists. */
        private final List<Cursor> nextPageStart = new ArrayList<>();

        Listing(ConnectionFilter filter, Optional<Cursor> after, int capacity) {
            this.filter = filter;
            this.lastKey = after;
            this.capacity = capacity;
        }

        Page next(int limit) {
            List<Entry> found = new ArrayList<>();
            List<Optional<TranslatedSource>> sources = new ArrayList<>();
            while (found.size() <= limit) {
                List<Cursor> positions = positions(Math.min(limit + 1L - found.size(), LOOKUP_BATCH));
                if (positions.isEmpty()) {
                    return Page.of(found, sources, Optional.empty());
                }
                for (TrackedFlow tracked : flows.find(positions)) {
                    Optional<Entry> entry = visibleEntry(tracked);
                    // ifPresent() would need a capturing lambda, which is slow if the JVM runs without its C2 compiler.
                    if (entry.isPresent()) {
                        found.add(entry.get());
                        sources.add(tracked.source());
                    }
                }
            }
            nextPageStart.add(Cursor.of(found.removeLast().flow()));
            sources.removeLast();
            return Page.of(found, sources, Optional.of(Cursor.of(found.getLast().flow())));
        }

        private List<Cursor> positions(long count) {
            List<Cursor> positions = new ArrayList<>(nextPageStart);
            nextPageStart.clear();
            SortedCursors sorted =
                    buffer.filter(keys -> !keys.isEmpty() || keys.isComplete()).orElseGet(this::scan);
            while (positions.size() < count && !sorted.isEmpty()) {
                Optional<Cursor> position = Optional.of(sorted.take());
                // The scan can return a flow twice, so skip repeated keys.
                if (lastKey.isEmpty() || position.get().compareTo(lastKey.get()) != 0) {
                    positions.add(position.get());
                }
                lastKey = position;
            }
            return positions.isEmpty() && !sorted.isComplete() ? positions(count) : positions;
        }

        private SortedCursors scan() {
            close();
            // An unfiltered listing can read just the flows' keys, which is faster. Expired flows then take up buffer
            // space too, so this needs a large buffer.
            boolean keysOnly = capacity >= readAhead && filter.equals(ConnectionFilter.ALL);
            SortedCursors sorted = new SortedCursors(capacity);
            buffer = Optional.of(sorted);
            capacity = GROWTH_FACTOR * readAhead;
            flows.walk(
                    position -> {
                        boolean isAhead = (lastKey.isEmpty() || position.compareTo(lastKey.get()) > 0)
                                && sorted.mayKeep(position);
                        if (isAhead && keysOnly) {
                            sorted.add(position);
                        }
                        return isAhead && !keysOnly;
                    },
                    tracked -> {
                        if (visibleEntry(tracked).isPresent()) {
                            sorted.add(Cursor.of(tracked.flow()));
                        }
                    });
            return sorted;
        }

        private Optional<Entry> visibleEntry(TrackedFlow tracked) {
            Entry entry = entry(tracked);
            return !tracked.isHidden() && filter.matches(entry) ? Optional.of(entry) : Optional.empty();
        }

        void close() {
            buffer.ifPresent(SortedCursors::close);
            buffer = Optional.empty();
        }
    }
}
