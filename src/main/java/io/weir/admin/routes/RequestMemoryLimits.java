package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.engine.Snapshot;
import io.weir.model.Heap;
import io.weir.model.HeapShare;
import java.time.Duration;
import java.util.function.Supplier;

/**
 * Limits the heap used by all requests together. Each kind of request has its own budget, so that read requests cannot
 * delay write requests. To avoid deadlock, reserve memory in this order: {@link #body}, {@link #reload}, {@link #rows}.
 */
public final class RequestMemoryLimits {

    /** How long a request waits for free heap memory. Even the largest configuration reloads in less time. */
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** The maximum heap bytes that parsing needs per byte of a JSON request body. */
    private static final int BYTES_PER_BODY_BYTE = 40;

    /** The heap bytes that one target or connection needs in a response that lists them. */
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

    /** Reserves the whole heap budget for reloads, because the size of the new configuration is not known yet. */
    HeapShare.Lease reload() {
        return take(reloads, Heap.LIMIT, "reloads");
    }

    /** Reserves heap for a response that lists all targets. Responses to changes have a separate budget. */
    HeapShare.Lease rows(boolean afterChange) {
        long rows = StatusRoutes.countTargets(snapshots.get());
        return take(afterChange ? changes : listings, rows * BYTES_PER_ROW, "lists of targets");
    }

    /** Reserves heap for a compact page of connections, from the same budget as the lists of targets. */
    HeapShare.Lease connections(long rows) {
        return take(listings, rows * BYTES_PER_ROW, "lists");
    }

    private static HeapShare.Lease take(HeapShare share, long bytes, String others) {
        return share.take(bytes, TIMEOUT)
                .orElseThrow(() -> HttpError.unavailable(
                        "busy",
                        "other " + others + " have used up their memory for " + TIMEOUT.toSeconds()
                                + " s: retry with fewer concurrent requests"));
    }
}
