// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.weir.cluster.MessageAllowlist.Sighting;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import io.weir.model.Feed;
import io.weir.model.NodeId;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/** Applies the gossip protocol's events to the member list, and opens or closes the links to the affected nodes. */
final class MembershipChanges implements Swim.Listener {

    private final Roster peers;
    private final Supplier<Set<NodeId>> present;
    private final Links links;
    private final FlowLinks flows;
    private final MembershipLog log;
    final Feed<MembershipEvent> events = new Feed<>();
    final Feed<byte[]> gossips = new Feed<>();

    /** @param present supplies the ids of all alive or suspected members, including this node */
    MembershipChanges(Roster peers, Supplier<Set<NodeId>> present, Links links, FlowLinks flows, MembershipLog log) {
        this.peers = peers;
        this.present = present;
        this.links = links;
        this.flows = flows;
        this.log = log;
    }

    @Override
    public void added(NodeId node, UUID start, PeerAddress there) {
        change((all, now) -> all.added(node, start, there, now));
    }

    @Override
    public void leaves(UUID start) {
        change((all, now) -> all.leaves(start, now));
    }

    @Override
    public void removed(UUID start) {
        change((all, now) -> all.removed(start, now));
    }

    @Override
    public void gossip(byte[] content) {
        gossips.tell(content);
    }

    void expire() {
        change(Roster::expire);
    }

    void seen(Sighting sighting) {
        change((roster, now) -> roster.seen(sighting, now));
    }

    private void change(BiFunction<Roster, Long, List<MembershipEvent>> change) {
        synchronized (peers) {
            change.apply(peers, System.nanoTime()).forEach(this::follow);
        }
    }

    /** Opens or closes the links to a node after a membership event, and logs the event. Events arrive in order. */
    private void follow(MembershipEvent event) {
        switch (event) {
            case MembershipEvent.Joined joined -> flows.to(joined.node(), joined.address());
            case MembershipEvent.Restarted restarted -> flows.to(restarted.node(), restarted.address());
            case MembershipEvent.Left left -> flows.left(left.node());
            case MembershipEvent.Died died -> {
                flows.dead(died.node(), present.get());
                links.forget(died.boot(), died.address()); // a crashed host never closes its connections
            }
            case MembershipEvent.Suspected _, MembershipEvent.Recovered _, MembershipEvent.NameTaken _ -> {
                // The links stay open, because a suspected node may still be alive.
            }
        }
        log.write(event);
        events.tell(event);
    }
}
