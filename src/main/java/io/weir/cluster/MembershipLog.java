package io.weir.cluster;

import io.weir.model.NodeId;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs membership events. The scalecube library's own log is disabled, as it reports dead peers continuously. */
final class MembershipLog {

    private static final Logger LOG = LoggerFactory.getLogger(MembershipLog.class);

    private final Set<NodeId> warned = ConcurrentHashMap.newKeySet();
    private final Function<NodeId, String> names;

    MembershipLog(Function<NodeId, String> names) {
        this.names = names;
    }

    void write(MembershipEvent event) {
        String name = names.apply(event.node());
        switch (event) {
            case MembershipEvent.Joined joined -> LOG.info("cluster: {} at {} joined", name, joined.address());
            case MembershipEvent.Restarted again -> LOG.info("cluster: {} at {} restarted", name, again.address());
            case MembershipEvent.Suspected _ -> LOG.info("cluster: {} does not answer", name);
            case MembershipEvent.Recovered _ -> LOG.info("cluster: {} answers again", name);
            case MembershipEvent.Left _ -> LOG.info("cluster: {} left", name);
            case MembershipEvent.Died _ -> LOG.warn("cluster: {} is dead", name);
            case MembershipEvent.NameTaken taken ->
                LOG.warn(
                        "cluster: the node at {} has the same name, {}, as a live member: it cannot join until that member"
                                + " is gone",
                        taken.address(),
                        taken.node());
        }
    }

    void withoutForwardSecrecy(Set<NodeId> peers) {
        for (NodeId peer : peers) {
            if (warned.add(peer)) {
                LOG.warn(
                        "cluster: {} has an older version, whose links have no forward secrecy: upgrade it; when all are"
                                + " upgraded, :require-forward-secrecy true refuses such versions",
                        names.apply(peer));
            }
        }
    }
}
