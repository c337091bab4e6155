package io.weir.node.peers;

import io.weir.cluster.Membership;
import io.weir.cluster.MembershipEvent;
import io.weir.engine.Notice.MemberChange;
import io.weir.engine.Notice.MemberNotice;
import io.weir.engine.Scheduler;
import java.util.function.Consumer;

/** Turns membership events into notices for subscribers of the API. */
public final class MembershipNotifier {

    private MembershipNotifier() {}

    public static void start(Scheduler scheduler, Membership membership, Consumer<MemberNotice> listener) {
        scheduler.consume("members", membership.subscribe(1024), event -> listener.accept(notice(event)));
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
