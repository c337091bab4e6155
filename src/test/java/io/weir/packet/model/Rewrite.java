package io.weir.packet.model;

import io.weir.model.IpAddress;

/**
 * The address translation for one direction of a flow.
 *
 * @param address the address to write, which is the target's address for requests and the VIP for replies
 * @param isReply whether the packets go from the target to the client
 * @param target the index of the flow's target, used to update its traffic counters
 */
record Rewrite(IpAddress address, int port, boolean isReply, int target) {

    static Rewrite of(Flow flow, boolean isReply) {
        return isReply
                ? new Rewrite(flow.key.destination(), flow.key.destinationPort(), true, flow.target)
                : new Rewrite(flow.address, flow.port, false, flow.target);
    }
}
