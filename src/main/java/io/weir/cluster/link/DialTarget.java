package io.weir.cluster.link;

import io.weir.model.NodeId;
import java.util.Optional;

/** The destination of an outgoing connection. If {@code node} is present, that node must be the one that answers. */
public record DialTarget(PeerAddress address, Optional<NodeId> node) {

    public static DialTarget at(PeerAddress address) {
        return new DialTarget(address, Optional.empty());
    }

    public static DialTarget node(NodeId node, PeerAddress address) {
        return new DialTarget(address, Optional.of(node));
    }
}
