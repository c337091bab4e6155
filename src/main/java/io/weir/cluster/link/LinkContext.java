package io.weir.cluster.link;

import java.io.IOException;
import java.net.InetAddress;
import java.security.SecureRandom;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Supplier;

/**
 * The state that incoming and outgoing connections share.
 *
 * @param pending the incoming connections that are still in their handshake
 * @param timer aborts handshakes that take too long
 */
record LinkContext(
        Supplier<Identity> self,
        Supplier<LinkSecurity> security,
        LinkHandler handler,
        LinkRefusals refusals,
        PendingHandshakes pending,
        ScheduledExecutorService timer,
        SecureRandom random) {

    /** Accepts an authenticated peer, and remembers its address. */
    Session admit(Session session, InetAddress from) throws IOException {
        if (session.peer().boot().equals(self.get().boot())) {
            throw new DeclinedLinkException("the address belongs to this node");
        }
        pending.addPeer(from);
        if (!handler.admit(session.peer())) {
            throw new RefusedLinkException(LinkRefusal.UNWANTED);
        }
        return session;
    }

    /**
     * @throws RefusedLinkException if another node answered
     * @throws DeclinedLinkException if the connection is not needed
     */
    void requireIntendedPeer(DialTarget dialed, Identity answering) throws IOException {
        LinkHandler.Answer answer = dialed.node()
                .map(node -> node.equals(answering.node()) ? LinkHandler.Answer.WANTED : LinkHandler.Answer.WRONG_NODE)
                .orElseGet(() -> handler.answered(dialed.address(), answering));
        String peer = answering.describe();
        switch (answer) {
            case WANTED -> {}
            case MEMBER_ELSEWHERE ->
                throw new DeclinedLinkException("the address belongs to " + peer + ", which is already a member");
            case WRONG_NODE ->
                throw new RefusedLinkException(
                        LinkRefusal.WRONG_NODE, peer + ", which answered a call to " + dialed.text(handler) + ",");
        }
    }

    /** @param tokens invitation keys, which a connecting node may use instead of one of the cluster's keys */
    Handshake handshake(List<ClusterKey> tokens) {
        LinkSecurity current = security.get();
        return new Handshake(self.get(), current.keyring().with(tokens), current.requireForwardSecrecy(), random);
    }
}
