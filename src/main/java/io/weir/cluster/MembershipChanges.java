// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.scalecube.cluster.ClusterMessageHandler;
import io.scalecube.cluster.transport.api.Message;
import io.weir.cluster.MessageAllowlist.Sighting;
import io.weir.cluster.link.Links;
import io.weir.model.Feed;
import io.weir.model.NodeId;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies scalecube's events to the member list, and opens or closes the links to the affected nodes. The methods must
 * not block, because their thread also answers pings.
 */
final class MembershipChanges implements ClusterMessageHandler {

    private static final Logger LOG = LoggerFactory.getLogger(MembershipChanges.class);

    private final Roster roster;
    private final Supplier<Set<NodeId>> present;
    private final Links links;
    private final FlowLinks flows;
    private final MembershipLog log;
    final Feed<MembershipEvent> events = new Feed<>();
    final Feed<byte[]> gossips = new Feed<>();

    /** @param present supplies the ids of all alive or suspected members, including this node */
    MembershipChanges(Roster roster, Supplier<Set<NodeId>> present, Links links, FlowLinks flows, MembershipLog log) {
        this.roster = roster;
        this.present = present;
        this.links = links;
        this.flows = flows;
        this.log = log;
    }

    @Override
    public void onMembershipEvent(io.scalecube.cluster.membership.MembershipEvent event) {
        io.scalecube.cluster.Member member = event.member();
        try {
            UUID boot = UUID.fromString(member.id());
            switch (event.type()) {
                case ADDED -> {
                    NodeId node = new NodeId(String.valueOf(member.alias()));
                    change(now -> roster.added(node, boot, LinkTransport.parse(member.address()), now));
                }
                case LEAVING -> change(now -> roster.leaves(boot, now));
                case REMOVED -> change(now -> roster.removed(boot, now));
                case UPDATED -> {} // the only metadata is the node's name, which never changes
            }
        } catch (IllegalArgumentException malformed) {
            LOG.warn("cluster: ignoring a member with an invalid name: {}", member);
        }
    }

    @Override
    public void onGossip(Message message) {
        if (message.data() instanceof byte[] content) {
            gossips.tell(content);
        }
    }

    void expire() {
        change(roster::expire);
    }

    void seen(Sighting sighting) {
        change(now -> roster.seen(sighting, now));
    }

    private void change(LongFunction<List<MembershipEvent>> change) {
        synchronized (roster) {
            change.apply(System.nanoTime()).forEach(this::follow);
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
