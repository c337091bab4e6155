package io.weir.admin.routes;

import io.weir.engine.RouteChange;
import io.weir.model.Subscription;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;

/**
 * The route changes that one event reader has not received yet. One configuration step, such as a reload, can change
 * thousands of routes. All readers share that step's list, and each takes a few changes at a time.
 */
final class RouteBacklog implements AutoCloseable {

    /**
     * A reader's backlog is dropped if it has more changes than this when the next step arrives. Otherwise it would
     * keep old configurations in the heap.
     */
    static final int MAX_BEHIND = 32_768;

    private final Subscription<List<RouteChange>> subscription;
    private final Deque<Iterator<RouteChange>> steps = new ArrayDeque<>();
    private int waiting;
    private boolean overflowed;

    /** @param subscription delivers the steps, none of which is empty */
    RouteBacklog(Subscription<List<RouteChange>> subscription) {
        this.subscription = subscription;
    }

    /** Queues new steps. A second thread must call this too, because the reader's thread can be blocked in a write. */
    synchronized void collect() {
        for (List<RouteChange> step : subscription.take(Integer.MAX_VALUE)) {
            if (waiting > MAX_BEHIND) {
                overflowed = true;
                steps.clear();
                waiting = 0;
            }
            steps.add(step.iterator());
            waiting += step.size();
        }
    }

    /** The oldest changes, at most {@code limit}. Does not wait. */
    synchronized List<RouteChange> take(int limit) {
        collect();
        List<RouteChange> taken = new ArrayList<>();
        while (taken.size() < limit && !steps.isEmpty()) {
            taken.add(steps.getFirst().next());
            if (!steps.getFirst().hasNext()) {
                steps.removeFirst();
            }
        }
        waiting -= taken.size();
        return taken;
    }

    synchronized boolean isEmpty() {
        return waiting == 0;
    }

    synchronized boolean hasLost() {
        return overflowed || subscription.lost() > 0;
    }

    @Override
    public void close() {
        subscription.close();
    }
}
