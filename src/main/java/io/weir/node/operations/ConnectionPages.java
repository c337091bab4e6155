package io.weir.node.operations;

import io.weir.model.TranslatedSource;
import io.weir.stats.ConnectionFilter;
import io.weir.stats.Connections.Entry;
import io.weir.stats.Connections.Page;
import io.weir.stats.Cursor;
import io.weir.stats.IndexLookup;
import io.weir.stats.TrackedFlows;
import io.weir.stats.TrackedFlows.TrackedFlow;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Sorted pages of the flow table, which has no order. A walk for each page would make the time of a list grow with the
 * square of its length. So a caller who asks for a second page gets a listing: one walk sorts the positions of the
 * connections that follow, and each page looks its connections up as they are then. Without a listing, any cursor still
 * works, at the price of a walk.
 */
final class ConnectionPages {

    /** Positions that a listing's first walk keeps, in 41 MB. Its further walks keep four times as many. */
    private static final int READ_AHEAD = 1 << 20;

    private static final int FURTHER = 4;

    /** Listings that wait for their next page. One more drops the one that has waited longest. */
    private static final int LISTINGS = 4;

    private static final Duration IDLE = Duration.ofSeconds(30);

    private final TrackedFlows flows;
    private final IndexLookup names;
    private final int readAhead;
    private final Executor whenIdle;
    private final Deque<Waiting> waiting = new ArrayDeque<>();

    private record Waiting(ConnectionFilter filter, Cursor after, Listing listing) {}

    ConnectionPages(TrackedFlows flows, IndexLookup names) {
        this(flows, names, READ_AHEAD, CompletableFuture.delayedExecutor(IDLE.toSeconds(), TimeUnit.SECONDS));
    }

    /** @param whenIdle runs a task when a listing has waited long enough */
    ConnectionPages(TrackedFlows flows, IndexLookup names, int readAhead, Executor whenIdle) {
        this.flows = flows;
        this.names = names;
        this.readAhead = readAhead;
        this.whenIdle = whenIdle;
    }

    Page page(ConnectionFilter filter, Optional<Cursor> after, int limit) {
        // Most callers want one page, so the first one reads no further ahead than it must.
        Listing listing = after.map(at -> take(filter, at).orElseGet(() -> new Listing(filter, after, readAhead)))
                .orElseGet(() -> new Listing(filter, after, (int) Math.min(2 * (limit + 1L), readAhead)));
        boolean kept = false;
        try {
            Page page = listing.next(limit);
            if (page.next().isPresent() && after.isPresent()) {
                keep(new Waiting(filter, page.next().get(), listing));
                kept = true;
            } else {
                // A listing that waits there is older than this list, and may lack some of its connections.
                page.next().flatMap(next -> take(filter, next)).ifPresent(Listing::close);
            }
            return page;
        } finally {
            if (!kept) {
                listing.close();
            }
        }
    }

    private synchronized Optional<Listing> take(ConnectionFilter filter, Cursor after) {
        Optional<Waiting> found = waiting.stream()
                .filter(one -> one.after().equals(after) && one.filter().equals(filter))
                .findFirst();
        found.ifPresent(waiting::remove);
        return found.map(Waiting::listing);
    }

    private synchronized void keep(Waiting one) {
        waiting.add(one);
        if (waiting.size() > LISTINGS) {
            drop(waiting.getFirst());
        }
        whenIdle.execute(() -> drop(one));
    }

    private synchronized void drop(Waiting one) {
        if (waiting.remove(one)) {
            one.listing().close();
        }
    }

    /** The connections of one filter, from a position on. */
    private final class Listing {
        private final ConnectionFilter filter;
        private int capacity;
        private Optional<SortedCursors> ahead = Optional.empty();

        /** The last position that was looked up. */
        private Optional<Cursor> reached;

        /** The position beyond the last page, which showed that there is a next one. */
        private final List<Cursor> beyond = new ArrayList<>();

        Listing(ConnectionFilter filter, Optional<Cursor> after, int capacity) {
            this.filter = filter;
            this.reached = after;
            this.capacity = capacity;
        }

        Page next(int limit) {
            List<Entry> found = new ArrayList<>();
            List<Optional<TranslatedSource>> sources = new ArrayList<>();
            while (found.size() <= limit) {
                List<Cursor> positions = positions(limit + 1L - found.size());
                if (positions.isEmpty()) {
                    return Page.of(found, sources, Optional.empty());
                }
                for (TrackedFlow tracked : flows.find(positions)) {
                    Optional<Entry> entry = shown(tracked);
                    if (entry.isPresent()) { // no lambda: without the second compiler, making one that captures calls
                        // into the JVM
                        found.add(entry.get());
                        sources.add(tracked.source());
                    }
                }
            }
            beyond.add(Cursor.of(found.removeLast().flow()));
            sources.removeLast();
            return Page.of(found, sources, Optional.of(Cursor.of(found.getLast().flow())));
        }

        /** Up to so many of the next positions; none at the end of the list. */
        private List<Cursor> positions(long wanted) {
            List<Cursor> positions = new ArrayList<>(beyond);
            beyond.clear();
            SortedCursors sorted =
                    ahead.filter(kept -> !kept.isEmpty() || kept.isComplete()).orElseGet(this::walk);
            while (positions.size() < wanted && !sorted.isEmpty()) {
                Optional<Cursor> position = Optional.of(sorted.take());
                // A walk may see a flow twice. A record's equals is slow without the second compiler.
                if (reached.isEmpty() || position.get().compareTo(reached.get()) != 0) {
                    positions.add(position.get());
                }
                reached = position;
            }
            return positions.isEmpty() && !sorted.isComplete() ? positions(wanted) : positions;
        }

        private SortedCursors walk() {
            close();
            SortedCursors sorted = new SortedCursors(capacity);
            ahead = Optional.of(sorted);
            capacity = FURTHER * readAhead;
            flows.walk(tracked -> {
                Cursor position = Cursor.of(tracked.flow());
                if ((reached.isEmpty() || position.compareTo(reached.get()) > 0)
                        && sorted.mayKeep(position)
                        && shown(tracked).isPresent()) {
                    sorted.add(position);
                }
                return true;
            });
            return sorted;
        }

        private Optional<Entry> shown(TrackedFlow tracked) {
            Entry entry = new Entry(tracked.flow(), names.proxy(tracked.proxy()), names.target(tracked.target()));
            return !tracked.silent() && filter.matches(entry) ? Optional.of(entry) : Optional.empty();
        }

        void close() {
            ahead.ifPresent(SortedCursors::close);
            ahead = Optional.empty();
        }
    }
}
