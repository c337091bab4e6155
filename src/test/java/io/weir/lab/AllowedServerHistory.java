package io.weir.lab;

import java.util.ArrayList;
import java.util.List;

/**
 * Records which servers may answer on each port, as a bit mask with one bit per server. The mask is 0 if the port has
 * no proxy.
 */
final class AllowedServerHistory {

    private final List<List<Integer>> history = new ArrayList<>();

    AllowedServerHistory(int ports) {
        for (int port = 0; port < ports; port++) {
            history.add(new ArrayList<>(List.of(0)));
        }
    }

    /**
     * Records which servers may answer on a port after a configuration change. Call this before applying the change,
     * because the new servers may answer before the change is complete.
     */
    synchronized void recordChange(int port, int serverMask) {
        history.get(port).add(serverMask);
    }

    /** Returns the index of the port's latest configuration change. */
    synchronized int latestChange(int port) {
        return history.get(port).size() - 1;
    }

    /**
     * Returns a bit mask of all servers that were configured for this listener port at any time since a given moment.
     *
     * @param changeIndex the moment, as returned by an earlier call of {@link #latestChange}
     */
    synchronized int allowedSince(int port, int changeIndex) {
        List<Integer> masks = history.get(port);
        // Include the previous configuration, because Weir may still have been using it.
        return masks.subList(Math.max(0, changeIndex - 1), masks.size()).stream()
                .reduce(0, (a, b) -> a | b);
    }

    /** Whether the port has had a proxy continuously since the configuration change with the given index. */
    synchronized boolean hasListenedSince(int port, int changeIndex) {
        List<Integer> masks = history.get(port);
        return masks.subList(Math.max(0, changeIndex - 1), masks.size()).stream()
                .allMatch(serverMask -> serverMask != 0);
    }
}
