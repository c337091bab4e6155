package io.weir.admin.routes;

import io.weir.engine.RouteChange;
import io.weir.model.Subscription;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;

/**
 * The route changes that are still to be sent to one client of the event stream. A reload can change thousands of
 * routes. So all backlogs share one list of those changes, and each client reads a few entries at a time.
 */
final class RouteBacklog implements AutoCloseable {

    /**
     * The maximum number of unsent changes. If more changes arrive while the backlog is over this limit, the backlog is
     * discarded. The limit exists because unsent changes keep old configurations in memory.
     */
    static final int MAX_BEHIND = 32_768;

    private final Subscription<List<RouteChange>> subscription;
    private final Deque<Iterator<RouteChange>> steps = new ArrayDeque<>();
    private int waiting;
    private boolean overflowed;

    /** @param subscription delivers a non-empty list of route changes for each operation, such as a reload */
    RouteBacklog(Subscription<List<RouteChange>> subscription) {
        this.subscription = subscription;
    }

    /**
     * Moves new route changes from the subscription to the backlog. A background thread must call this method too,
     * because the thread that serves the client cannot call it while blocked in a socket write.
     */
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
