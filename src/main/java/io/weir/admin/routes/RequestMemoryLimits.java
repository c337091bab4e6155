package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.engine.Snapshot;
import io.weir.model.Heap;
import io.weir.model.HeapShare;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Limits the total heap that requests use. To avoid deadlock, a request must reserve memory in this order: for its
 * body, for a reload, and for its response.
 */
public final class RequestMemoryLimits {

    /** How long a request waits for free heap memory. This is long enough for the slowest reload to finish. */
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private static final int HEAP_BYTES_PER_BODY_BYTE = 40;

    private static final int HEAP_BYTES_PER_ROW = 500;

    private final Supplier<Snapshot> snapshots;
    // Each kind of request has its own memory budget, so that reads cannot delay writes.
    private final HeapShare bodies = new HeapShare(Heap.LIMIT / 16);
    private final HeapShare reloads = new HeapShare(Heap.LIMIT);
    private final HeapShare listings = new HeapShare(Heap.LIMIT / 16);
    private final HeapShare changes = new HeapShare(Heap.LIMIT / 32);

    public RequestMemoryLimits(Supplier<Snapshot> snapshots) {
        this.snapshots = snapshots;
    }

    /** The memory of one request. Each method waits for free memory, and throws {@link HttpError} on timeout. */
    public final class Reservation implements AutoCloseable {
        private final List<HeapShare.Lease> leases = new ArrayList<>();

        void forBody(long length) {
            take(bodies, length * HEAP_BYTES_PER_BODY_BYTE, "large bodies");
        }

        /** Reserves the entire reload memory budget, because the new configuration's size is not known yet. */
        void forReload() {
            take(reloads, Heap.LIMIT, "reloads");
        }

        void forAllTargets() {
            takeForTargets(listings);
        }

        void forAllTargetsAfterChange() {
            takeForTargets(changes);
        }

        void forConnections(long count) {
            take(listings, count * HEAP_BYTES_PER_ROW, "lists");
        }

        private void takeForTargets(HeapShare budget) {
            take(budget, StatusRoutes.countTargets(snapshots.get()) * HEAP_BYTES_PER_ROW, "lists of targets");
        }

        private void take(HeapShare budget, long bytes, String kind) {
            String message = "other " + kind + " have used up their memory for " + TIMEOUT.toSeconds()
                    + " s: retry with fewer concurrent requests";
            leases.add(budget.take(bytes, TIMEOUT).orElseThrow(() -> HttpError.unavailable("busy", message)));
        }

        @Override
        public void close() {
            leases.forEach(HeapShare.Lease::close);
        }
    }
}
