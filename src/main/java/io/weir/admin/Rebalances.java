// SPDX-License-Identifier: Apache-2.0
package io.weir.admin;

import io.weir.engine.GroupName;
import io.weir.model.Endpoint;
import java.util.List;
import java.util.Optional;

/** Resets some connections of overloaded targets, so that their clients reconnect to less loaded targets. */
public interface Rebalances {

    /** Resets per second. */
    int DEFAULT_RATE = 50;

    int MAX_RATE = 10_000;

    enum RebalanceStatus {
        PLANNED,
        RUNNING,
        BALANCED,
        /** The rebalance has ended, but the connections are still not balanced. */
        INCOMPLETE,
        /** The rebalance was ended early, for example because a target failed. */
        STOPPED
    }

    /**
     * The progress of a rebalance for one target.
     *
     * @param group the names of the routes that lead to the target, such as {@code default} or {@code 10.0.0.0/8}
     * @param connections the current number of TCP connections
     * @param share the ideal number of connections
     */
    record RebalanceTargetView(String group, String targetId, int connections, int share, int planned, int reset) {}

    /**
     * The plan, progress or result of a rebalance.
     *
     * @param planned the maximum number of connections to reset
     * @param targets the counts of each target; empty in progress reports
     * @param notes limitations that the operator should know before starting the rebalance
     * @param clients the addresses and ports of the clients that were reset since the previous report
     */
    record RebalanceView(
            String proxyName,
            RebalanceStatus status,
            String message,
            int planned,
            int reset,
            List<RebalanceTargetView> targets,
            List<String> notes,
            List<String> clients) {}

    /** A running rebalance. It makes progress only when {@link #step} is called. */
    interface RunningRebalance {

        /** @param nowMs the time of a monotonic clock */
        RebalanceView step(long nowMs);

        /**
         * Ends the rebalance and returns its result. Always call this, even if the rebalance has finished by itself.
         */
        RebalanceView stop(String reason);
    }

    /** Throws RefusedException if the proxy cannot be rebalanced. */
    RebalanceView plan(String proxy);

    /** Throws RefusedException if the proxy cannot be rebalanced, or is being rebalanced already. */
    RunningRebalance start(String proxy, int rate, int maxResets);

    /** Describes how a running rebalance affects a target's new connections. Empty if no rebalance affects them. */
    Optional<String> steering(GroupName group, Endpoint target);
}
