package io.weir.node.peers;

import io.weir.cluster.Membership;
import io.weir.cluster.MembershipEvent;
import io.weir.dataplane.KernelDataplane;
import io.weir.engine.Notice.MemberChange;
import io.weir.engine.Notice.MemberNotice;
import io.weir.engine.Scheduler;
import io.weir.model.NodeId;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Consumer;

/** Partitions the NAT source ports when a node joins, and passes membership events to API subscribers. */
public final class MembershipNotifier {

    private MembershipNotifier() {}

    public static void start(
            Scheduler scheduler, Membership membership, KernelDataplane dataplane, Consumer<MemberNotice> listener) {
        scheduler.consume("members", membership.subscribe(1024), event -> {
            MemberNotice notice = notice(event);
            if (notice.change() == MemberChange.JOIN || notice.change() == MemberChange.RESTART) {
                divideSourcePorts(membership, notice.node(), dataplane);
            }
            listener.accept(notice);
        });
    }

    /**
     * Gives each node its own range of source NAT ports, in node id order. Otherwise, after a failover, a node could
     * pick a port that its dead peer used for a connection that was not yet replicated. The ranges stay the same when a
     * node leaves, because the targets still have connections from that node's ports.
     */
    private static void divideSourcePorts(Membership membership, NodeId joined, KernelDataplane dataplane) {
        SortedSet<NodeId> nodes = new TreeSet<>(membership.present());
        nodes.add(membership.self());
        nodes.add(joined);
        dataplane.shareSourcePorts(nodes.headSet(membership.self()).size(), nodes.size());
    }

    static MemberNotice notice(MembershipEvent event) {
        return switch (event) {
            case MembershipEvent.Joined(var node, var _, var address) ->
                new MemberNotice(node, MemberChange.JOIN, "at " + address);
            case MembershipEvent.Restarted(var node, var _, var address) ->
                new MemberNotice(node, MemberChange.RESTART, "at " + address);
            case MembershipEvent.Suspected(var node) -> new MemberNotice(node, MemberChange.SUSPECT, "");
            case MembershipEvent.Recovered(var node) -> new MemberNotice(node, MemberChange.RECOVER, "");
            case MembershipEvent.Left(var node) -> new MemberNotice(node, MemberChange.LEAVE, "");
            case MembershipEvent.Died(var node, var _, var _) -> new MemberNotice(node, MemberChange.DEAD, "");
            case MembershipEvent.NameTaken(var node, var address) ->
                new MemberNotice(node, MemberChange.NAME_TAKEN, "by the node at " + address);
        };
    }
}
