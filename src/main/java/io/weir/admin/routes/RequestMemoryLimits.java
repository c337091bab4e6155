package io.weir.admin.routes;

import io.weir.admin.HttpErrors;
import io.weir.engine.Snapshot;
import io.weir.model.Heap;
import io.weir.model.HeapShare;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

/**
 * Bounds the heap that all requests take together. Each kind has its own share, so that readers cannot hold up a change.
 * A request that takes several takes them in the order of the methods here.
 */
public final class RequestMemoryLimits {

    /** Longer than a reload of the largest configuration. */
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    /** What a byte of JSON takes at most as a tree and as a configuration. */
    private static final int BYTES_PER_BODY_BYTE = 40;

    /** What a target of a group takes while it is listed. */
    private static final int BYTES_PER_ROW = 500;

    private final Supplier<Snapshot> snapshots;
    private final HeapShare bodies = new HeapShare(Heap.LIMIT / 16);
    private final HeapShare reloads = new HeapShare(Heap.LIMIT);
    private final HeapShare listings = new HeapShare(Heap.LIMIT / 16);
    private final HeapShare changes = new HeapShare(Heap.LIMIT / 32);

    public RequestMemoryLimits(Supplier<Snapshot> snapshots) {
        this.snapshots = snapshots;
    }

    HeapShare.Lease body(long length) {
        return take(bodies, length * BYTES_PER_BODY_BYTE, "large bodies");
    }

    /** A reload or its dry run holds a second configuration, whose size is not known before it is read. */
    HeapShare.Lease reload() {
        return take(reloads, Heap.LIMIT, "reloads");
    }

    /** @param afterChange whether the rows are the answer to a change */
    HeapShare.Lease rows(boolean afterChange) {
        long rows = snapshots.get().proxies().stream()
                .flatMap(Snapshot.ProxyStatus::groups)
                .mapToLong(List::size)
                .sum();
        return take(afterChange ? changes : listings, rows * BYTES_PER_ROW, "lists of targets");
    }

    private static HeapShare.Lease take(HeapShare share, long bytes, String others) {
        return share.take(bytes, PATIENCE)
                .orElseThrow(() -> HttpErrors.unavailable(
                        "busy",
                        "other " + others + " have taken their share of the heap for " + PATIENCE.toSeconds()
                                + " s: ask again, with fewer requests at once"));
    }
}
