package io.weir.examples;

import io.weir.LoadBalancer;
import io.weir.api.ClusterStatus;
import io.weir.api.SyncResult;
import io.weir.engine.Notice.MemberNotice;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.policy.Decision;
import java.time.Duration;
import java.util.Optional;

/** Reads the status of the node's cluster, and sends updates to its peers. */
public final class ClusterExample {

    private ClusterExample() {}

    /** Prints the cluster's nodes, and whether this node is in sync with them. */
    public static void print(LoadBalancer lb) {
        ClusterStatus status = lb.cluster().status();
        System.out.println(status.state() + ", " + status.size() + " nodes, in sync: " + status.isInSync());
        status.nodes()
                .forEach(node -> System.out.println(node.node() + " is " + node.state() + " at " + node.address()));
    }

    /** Synchronises with all peers now. */
    public static SyncResult synchronise(LoadBalancer lb) {
        return lb.cluster().synchronise();
    }

    /** Marks a target as healthy or unhealthy on all nodes of the cluster. */
    public static void declare(LoadBalancer lb, String proxy, Endpoint target, boolean healthy) {
        lb.cluster()
                .broadcast(
                        new Decision.Checked(new ProxyTarget(proxy, target), healthy, healthy ? "" : "set manually"));
    }

    /** Waits for the next change in cluster membership, such as a peer joining or leaving. */
    public static Optional<MemberNotice> hear(LoadBalancer lb, Duration timeout) throws InterruptedException {
        try (Subscription<MemberNotice> notices = lb.cluster().subscribe(16)) {
            return notices.next(timeout);
        }
    }
}
