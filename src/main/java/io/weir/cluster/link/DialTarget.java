package io.weir.cluster.link;

import io.weir.model.NodeId;
import java.util.Optional;

/** The destination of an outgoing connection. If {@code node} is present, that node must be the one that answers. */
public record DialTarget(PeerAddress address, Optional<NodeId> node) {

    /** Creates a destination at which any node may answer, such as a seed address. */
    public static DialTarget at(PeerAddress address) {
        return new DialTarget(address, Optional.empty());
    }

    /** Creates a destination at which only the given node may answer. A restarted node counts as the same node. */
    public static DialTarget node(NodeId node, PeerAddress address) {
        return new DialTarget(address, Optional.of(node));
    }
}
