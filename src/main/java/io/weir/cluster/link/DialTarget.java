package io.weir.cluster.link;

import io.weir.model.NodeId;
import java.util.Optional;

/**
 * The destination of an outgoing connection.
 *
 * @param node the node that must answer; if empty, any node at the address
 */
public record DialTarget(PeerAddress address, Optional<NodeId> node) {

    /** A destination whose node is not known, such as a seed. */
    public static DialTarget at(PeerAddress address) {
        return new DialTarget(address, Optional.empty());
    }

    /** A destination where this node must answer, possibly with a new process. */
    public static DialTarget node(NodeId node, PeerAddress address) {
        return new DialTarget(address, Optional.of(node));
    }

    /** Describes the destination for the log. */
    String text(LinkHandler names) {
        return node.map(id -> names.nameOf(id) + " at " + address).orElseGet(address::toString);
    }
}
