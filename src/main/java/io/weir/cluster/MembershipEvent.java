package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import io.weir.model.NodeId;
import java.util.UUID;

/** A change of another node's membership. */
public sealed interface MembershipEvent {

    NodeId node();

    record Joined(NodeId node, UUID boot, PeerAddress address) implements MembershipEvent {}

    /** The node restarted before it was declared dead. */
    record Restarted(NodeId node, UUID boot, PeerAddress address) implements MembershipEvent {}

    /** The node has stopped answering. */
    record Suspected(NodeId node) implements MembershipEvent {}

    /** A suspected node answers pings again. */
    record Recovered(NodeId node) implements MembershipEvent {}

    record Left(NodeId node) implements MembershipEvent {}

    record Died(NodeId node, UUID boot, PeerAddress address) implements MembershipEvent {}

    /** A second node with the same name has appeared at this address. It cannot join while the first is alive. */
    record NameTaken(NodeId node, PeerAddress address) implements MembershipEvent {}
}
