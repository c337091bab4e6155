package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Collection;

/**
 * Rendezvous hashing (Thaler and Ravishankar 1998): chooses one of several nodes for a flow without communication. The
 * node with the highest hash of node and flow wins. When a node disappears, only its share moves.
 */
final class Rendezvous {

    /** All nodes must compute the same hash, so this fingerprint has no secret. */
    private static final long NO_SECRET = 0;

    private Rendezvous() {}

    /** @return whether this node is chosen; it takes part even if it is missing in {@code others} */
    static boolean isOwner(FlowRecord flow, NodeId self, Collection<NodeId> others) {
        long fingerprint = FlowFingerprint.of(flow, NO_SECRET);
        long mine = weight(fingerprint, self);
        return others.stream().filter(other -> !other.equals(self)).noneMatch(other -> {
            long theirs = weight(fingerprint, other);
            return theirs > mine || theirs == mine && other.compareTo(self) < 0;
        });
    }

    private static long weight(long fingerprint, NodeId node) {
        // Without the target: nodes may know different targets for the flow.
        return FlowFingerprint.mix(FlowFingerprint.identity(fingerprint)
                + FlowFingerprint.mix(node.name().hashCode()));
    }
}
