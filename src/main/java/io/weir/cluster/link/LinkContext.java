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
        if (session.peer().bootId().equals(self.get().bootId())) {
            throw new DeclinedLinkException("the address belongs to this node");
        }
        pending.addPeer(from);
        LinkRefusal.UNWANTED.throwIf(!handler.admit(session.peer()));
        return session;
    }

    /** @param tokens invitation keys, which a connecting node may use instead of one of the cluster's keys */
    Handshake handshake(List<ClusterKey> tokens) {
        LinkSecurity current = security.get();
        return new Handshake(self.get(), current.keyring().with(tokens), current.requireForwardSecrecy(), random);
    }
}
