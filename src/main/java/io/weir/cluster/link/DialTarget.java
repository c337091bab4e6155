package io.weir.cluster.link;

import io.weir.model.NodeId;
import java.util.Optional;

/**
 * Whom a connection is opened to.
 *
 * @param node the node that must answer; empty: the one that has the address
 */
public record DialTarget(PeerAddress address, Optional<NodeId> node) {

    /** The node at an address, such as a seed, whose name is not known. */
    public static DialTarget at(PeerAddress address) {
        return new DialTarget(address, Optional.empty());
    }

    /** A node whose address is known. It may have been restarted since. */
    public static DialTarget node(NodeId node, PeerAddress address) {
        return new DialTarget(address, Optional.of(node));
    }

    /** For the log. */
    String text(LinkHandler names) {
        return node.map(id -> names.nameOf(id) + " at " + address).orElseGet(address::toString);
    }
}
