package io.weir.admin.routes;

import io.weir.admin.views.EventView;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Keeps the most recent events, so that a client that has just connected can show them. */
final class RecentEvents {

    private static final int KEPT = 100;

    /**
     * The number of route change events to keep. They have their own limit, because one reload can change thousands of
     * routes, and those events would evict all others.
     */
    private static final int KEPT_ROUTES = 20;

    private final Deque<EventView> latest = new ArrayDeque<>();
    private final Deque<EventView> routes = new ArrayDeque<>();
    private final Deque<EventView> others = new ArrayDeque<>();

    synchronized void add(EventView event) {
        boolean isRoute = event.kind().equals(EventView.ROUTES);
        Deque<EventView> sameKind = isRoute ? routes : others;
        latest.addFirst(event);
        sameKind.addFirst(event);
        if (sameKind.size() > (isRoute ? KEPT_ROUTES : KEPT)) {
            latest.removeLastOccurrence(sameKind.removeLast());
        }
    }

    /** Returns the recent events, newest first. */
    synchronized List<EventView> latest() {
        return List.copyOf(latest);
    }
}
