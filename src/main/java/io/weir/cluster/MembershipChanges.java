// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.scalecube.cluster.ClusterMessageHandler;
import io.scalecube.cluster.transport.api.Message;
import io.weir.cluster.MessageAllowlist.StatusReport;
import io.weir.cluster.link.Links;
import io.weir.model.Feed;
import io.weir.model.NodeId;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies scalecube's events to the member list, and opens or closes the links to the affected nodes. The methods must
 * not block, because their thread also answers pings.
 */
final class MembershipChanges implements ClusterMessageHandler {

    private static final Logger LOG = LoggerFactory.getLogger(MembershipChanges.class);

    private final Roster roster;
    private final Membership membership;
    private final Links links;
    private final FlowLinks flows;
    private final Set<NodeId> warned = ConcurrentHashMap.newKeySet();
    final Feed<MembershipEvent> events = new Feed<>();
    final Feed<byte[]> gossips = new Feed<>();
    private volatile boolean isStopped;

    MembershipChanges(Roster roster, Membership membership, Links links, FlowLinks flows) {
        this.roster = roster;
        this.membership = membership;
        this.links = links;
        this.flows = flows;
    }

    @Override
    public void onMembershipEvent(io.scalecube.cluster.membership.MembershipEvent event) {
        io.scalecube.cluster.Member member = event.member();
        try {
            UUID bootId = UUID.fromString(member.id());
            switch (event.type()) {
                case ADDED -> {
                    NodeId node = new NodeId(String.valueOf(member.alias()));
                    update(now -> roster.added(node, bootId, LinkTransport.parse(member.address()), now));
                }
                case LEAVING -> update(now -> roster.leaving(bootId, now));
                case REMOVED -> update(now -> roster.removed(bootId, now));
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
        update(roster::expire);
    }

    void onStatus(StatusReport report) {
        update(now -> roster.onStatus(report, now));
    }

    /** Ignores all further changes. Once this node has closed its links, every peer would seem to have failed. */
    void stop() {
        isStopped = true;
    }

    private void update(LongFunction<List<MembershipEvent>> change) {
        if (isStopped) {
            return;
        }
        synchronized (roster) {
            change.apply(System.nanoTime()).forEach(this::handle);
        }
    }

    private void handle(MembershipEvent event) {
        switch (event.change()) {
            case JOIN, RESTART -> flows.onJoin(event.node(), event.address());
            case LEAVE -> flows.onLeave(event.node());
            case DEAD -> {
                flows.onDead(event.node(), membership.liveNodes());
                links.forget(event.bootId(), event.address()); // a crashed peer cannot close its links
            }
            case SUSPECT, RECOVER, NAME_TAKEN -> {} // keep the links open, because the peer may still be alive
        }
        log(event);
        events.tell(event);
    }

    /** Logs a membership change. The scalecube library's own logging is disabled, because it is too noisy. */
    private void log(MembershipEvent event) {
        String name = membership.nameOf(event.node());
        switch (event.change()) {
            case JOIN -> LOG.info("cluster: {} at {} joined", name, event.address());
            case RESTART -> LOG.info("cluster: {} at {} restarted", name, event.address());
            case SUSPECT -> LOG.info("cluster: {} does not answer", name);
            case RECOVER -> LOG.info("cluster: {} answers again", name);
            case LEAVE -> LOG.info("cluster: {} left", name);
            case DEAD -> LOG.warn("cluster: {} is dead", name);
            case NAME_TAKEN ->
                LOG.warn(
                        "cluster: the node at {} has the same name, {}, as a live member: it cannot join until that member"
                                + " is gone",
                        event.address(),
                        event.node());
        }
    }

    void warnAboutOldPeers() {
        for (NodeId peer : links.withoutForwardSecrecy()) {
            if (warned.add(peer)) {
                LOG.warn(
                        "cluster: {} has an older version, whose links have no forward secrecy: upgrade it; when all are"
                                + " upgraded, :require-forward-secrecy true refuses such versions",
                        membership.nameOf(peer));
            }
        }
    }
}
