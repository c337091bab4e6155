package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import io.weir.engine.Notice.MemberChange;
import io.weir.engine.Notice.MemberNotice;
import io.weir.model.NodeId;
import java.util.UUID;

/** A peer has joined, left or changed its state. The boot id changes when the peer restarts. */
public record MembershipEvent(MemberChange change, NodeId node, UUID bootId, PeerAddress address) {

    public MemberNotice notice() {
        return switch (change) {
            case JOIN, RESTART -> new MemberNotice(node, change, "at " + address);
            case NAME_TAKEN -> new MemberNotice(node, change, "by the node at " + address);
            case SUSPECT, RECOVER, LEAVE, DEAD -> new MemberNotice(node, change, "");
        };
    }
}
