package io.weir.lab;

import java.util.ArrayList;
import java.util.List;

/**
 * Records which servers may answer on each port, as a bit mask with one bit per server. The mask is 0 if the port has
 * no proxy.
 */
final class StormLedger {

    private final List<List<Integer>> history = new ArrayList<>();

    StormLedger(int ports) {
        for (int port = 0; port < ports; port++) {
            history.add(new ArrayList<>(List.of(0)));
        }
    }

    /**
     * Records which servers may answer on a port after a configuration change. Call this before applying the change,
     * because the new servers may answer before the change is complete.
     */
    synchronized void change(int port, int servers) {
        history.get(port).add(servers);
    }

    /** Returns the index of the port's latest configuration change. */
    synchronized int now(int port) {
        return history.get(port).size() - 1;
    }

    /**
     * Returns a bit mask of all servers that were configured for this listener port at any time since a given moment.
     *
     * @param then the moment, as returned by an earlier call of {@link #now}
     */
    synchronized int allowedSince(int port, int then) {
        List<Integer> all = history.get(port);
        // Start one configuration earlier. The test records each change before Weir has applied it, so at that moment
        // Weir may still have been running the previous configuration.
        return all.subList(Math.max(0, then - 1), all.size()).stream().reduce(0, (a, b) -> a | b);
    }

    /** Whether the port has had a proxy continuously since the configuration change with the given index. */
    synchronized boolean alwaysOpenSince(int port, int then) {
        List<Integer> all = history.get(port);
        return all.subList(Math.max(0, then - 1), all.size()).stream().allMatch(servers -> servers != 0);
    }
}
