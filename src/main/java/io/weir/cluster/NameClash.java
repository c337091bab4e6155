// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.weir.cluster.link.Identity;
import io.weir.cluster.link.PeerAddress;
import io.weir.model.LogPause;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides which of two nodes with the same name stays in the cluster: the one that started first. */
final class NameClash {

    private static final Logger LOG = LoggerFactory.getLogger(NameClash.class);

    /**
     * Two nodes count as started simultaneously if their uptimes differ by at most this much. The margin allows for
     * network delay.
     */
    private static final Duration UPTIME_MARGIN = Duration.ofSeconds(5);

    /** Rate-limits the warning about a duplicate node name, because the other node reconnects every second. */
    private final LogPause warnings = new LogPause(Duration.ofMinutes(1), System::nanoTime);

    private volatile Optional<PeerAddress> olderNode = Optional.empty();

    /** Whether this node must leave. Of two nodes with the same name, the newer leaves. Returns true only once. */
    synchronized boolean mustLeave(Identity self, Identity other) {
        Duration uptimeDiff = other.uptime().minus(self.uptime());
        boolean isOtherOlder = uptimeDiff.abs().compareTo(UPTIME_MARGIN) > 0
                ? uptimeDiff.isPositive()
                : self.bootId().compareTo(other.bootId()) > 0;
        if (!isOtherOlder) {
            warnings.write(suppressed -> LOG.warn(
                    "cluster: the node at {} has the same name, {}, as this node, which started first: it cannot join{}",
                    other.address(),
                    other.node(),
                    suppressed));
        } else if (olderNode.isEmpty()) {
            olderNode = Optional.of(other.address());
            LOG.error(
                    "cluster: the node at {} has the same name, {}, as this node and started first: this node leaves the cluster. Give it"
                            + " another :node-id, or with \"auto\" remove its node id file, and restart it",
                    other.address(),
                    other.node());
            return true;
        }
        return false;
    }

    Optional<PeerAddress> olderNode() {
        return olderNode;
    }
}
