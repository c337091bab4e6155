package io.weir.admin.routes;

import io.weir.engine.RouteChange;
import io.weir.model.Subscription;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;

/**
 * The route changes that are still to be sent to one client of the event stream. One operation, such as a reload, can
 * change thousands of routes. All clients share that operation's list of changes, and each takes a few at a time.
 */
final class RouteBacklog implements AutoCloseable {

    /**
     * The maximum number of unsent changes. Unsent changes keep old configurations in memory, so a larger backlog is
     * dropped when more changes arrive.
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
     * Moves new route changes from the subscription to the backlog. The thread that serves the client may be blocked in
     * a socket write, so a background thread must also call this method.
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
