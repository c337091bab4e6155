// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;

import io.weir.flow.Replication;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Powers the active node off, and restarts a survivor's process while that node is still off. The idle resets and the
 * connection counts are checked before the node returns, because its return makes the survivors probe all connections.
 */
record RestartDuringOutage(Site site, Traffic traffic) {

    private static final Duration RESTART_TIMEOUT = Duration.ofSeconds(90);

    void run() {
        new NodeEvents(site, site.history).powerOff(this::restartAndCheck, Node::startAndAwait);
    }

    private void restartAndCheck() {
        Node survivor = site.steering.activeNode();
        // The seed decides whether the survivor has taken over the dead node's flows before its restart.
        if (site.scenario.chooseVariant(Feature.RESTART_DURING_OUTAGE, 2) == 0) {
            site.awaitDeadPeer(survivor);
        }
        restartWhileReady(survivor);
        traffic.stopAndEndUdpFlows();
        CloseCheck.awaitAllIdleResets(site);
        // A VRRP master takes over the flows of its VIPs at once. With BGP, a node first waits for its peer to return.
        Duration takeoverDelay = site.steering.usesAllNodes() ? Replication.LEAVE_GRACE : Duration.ZERO;
        ConnectionCountCheck.awaitMatch(site, takeoverDelay);
        traffic.start();
    }

    /** A node that is not ready would release the VIPs, and a pair has no other node to take them. */
    private void restartWhileReady(Node node) {
        site.history.log("kill " + node + ", and start it during the outage");
        node.kill();
        CompletableFuture<Void> start = CompletableFuture.runAsync(node::startAndAwait, Thread::startVirtualThread);
        OPERATIONS_SUCCEED.await(RESTART_TIMEOUT, () -> {
            if (!node.isReady()) {
                throw OPERATIONS_SUCCEED.violated(node + " is not ready during its restart");
            }
            return Violation.unless(start.isDone(), node + " does not start");
        });
        start.join();
    }
}
