package io.weir.packet.model;

import io.weir.flow.FlowRecord;
import io.weir.model.NodeId;
import io.weir.packet.PeerFlows;
import io.weir.packet.Setup;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.State;

/** Models how the data path stores and takes over the flows that peers replicate to this node. */
final class ReplicaModel {

    private static final long USUAL_REPORT_DELAY_JIFFIES = Setup.HZ / 2;
    private static final long MAX_REPORT_DELAY_JIFFIES = 5L * Setup.HZ;

    private final ModelState state;

    ReplicaModel(ModelState state) {
        this.state = state;
    }

    /** Whether this flow's replies would also match a different replicated flow. */
    boolean isAmbiguous(FlowRecord flow) {
        Flow reported = toReplica(flow);
        Flow existing = state.table.findReply(reported.replyKey(), Flow.REPLICATED, state.now);
        return existing != null && !existing.key.equals(reported.key);
    }

    private Flow toReplica(FlowRecord reported) {
        Flow flow = new Flow(
                PeerFlows.key(reported),
                PeerFlows.proxyId(reported),
                reported.target().address(),
                reported.target().port(),
                State.SHADOWED);
        flow.created = state.now - ageJiffies(reported);
        flow.lastSeen = state.now;
        return flow;
    }

    private static long ageJiffies(FlowRecord reported) {
        return reported.age().toSeconds() * Setup.HZ;
    }

    /** Stores a peer's flow, and takes it over if this node is already forwarding that connection. */
    void put(NodeId owner, FlowRecord reported, SelectionModel selection, Setup setup) {
        if (putReplica(owner, reported, setup)
                && state.table.findForward(PeerFlows.key(reported), Flow.PICKED_UP, state.now) != null) {
            claim(owner, reported, selection, setup);
        }
    }

    /** Stores a replica of a peer's flow. Returns false if there is no room or a conflicting flow takes precedence. */
    boolean putReplica(NodeId owner, FlowRecord reported, Setup setup) {
        Flow flow = toReplica(reported);
        flow.owner = owner;
        Flow existing = state.table.findForward(flow.key, Flow.REPLICATED, state.now);
        if (existing != null) {
            boolean sameTarget = existing.replyKey().equals(flow.replyKey());
            if (!sameTarget && !existing.owner.equals(owner) && state.now - existing.created < ageJiffies(reported)) {
                return false; // keep the stored flow, which is the newer connection from this client port
            }
            if (sameTarget) {
                existing.owner = owner;
                existing.created = flow.created;
                existing.proxy = flow.proxy;
                return true;
            }
            state.remove(existing);
        } else if (!state.canAddReplica(setup)) {
            return false;
        }
        Flow local = state.table.findForward(flow.key, Flow.CONFIRMED, state.now);
        if (local != null && local.state == State.ESTABLISHED) {
            if (!peerWins(local, flow, reported)) {
                return false;
            }
            state.end(local);
        } else if (local != null && hasClientReconnected(local, flow)) {
            state.end(local);
        }
        Flow ofOtherVip = state.table.findReply(flow.replyKey(), Flow.CONFIRMED, state.now);
        if (ofOtherVip != null
                && !ofOtherVip.key.equals(flow.key)
                && !ofOtherVip.isOpen()
                && flow.created >= ofOtherVip.created) {
            state.end(ofOtherVip); // its VIP must not appear in the replies of the peer's connection
        }
        state.put(flow);
        return true;
    }

    /** Whether the replica is a newer connection from the client port of a local flow in state CLOSING. */
    private static boolean hasClientReconnected(Flow closing, Flow replica) {
        boolean beganMuchLater = replica.created - closing.created > MAX_REPORT_DELAY_JIFFIES;
        return replica.created >= closing.created && (beganMuchLater || !isSameConnection(closing, replica));
    }

    /** A connection that began after the last packet of a closed flow is a new one, even with the same target. */
    private static boolean isSameConnection(Flow local, Flow replica) {
        return local.replyKey().equals(replica.replyKey())
                && (local.isOpen() || replica.created - local.lastSeen <= USUAL_REPORT_DELAY_JIFFIES);
    }

    private boolean peerWins(Flow local, Flow flow, FlowRecord reported) {
        if (!isSameConnection(local, flow)) {
            return flow.created >= local.created; // keep the newer connection
        }
        // The local flow and the peer's flow are the same connection. It belongs to the node that saw the latest
        // packet.
        long idleJiffies = state.now - local.lastSeen;
        return idleJiffies >= reported.idle().toSeconds() * Setup.HZ && idleJiffies >= 2L * Setup.HZ;
    }

    private Flow findReplica(NodeId owner, Key key) {
        Flow flow = state.table.findForward(key, Flow.REPLICATED, state.now);
        return flow != null && flow.owner.equals(owner) ? flow : null;
    }

    void remove(NodeId owner, FlowRecord reported) {
        state.remove(findReplica(owner, PeerFlows.key(reported)));
    }

    void handOver(NodeId from, NodeId to, FlowRecord reported) {
        Flow flow = findReplica(from, PeerFlows.key(reported));
        if (flow != null && flow.replyKey().equals(toReplica(reported).replyKey())) {
            flow.owner = to;
        }
    }

    /** Makes this node the owner of a replicated flow, and restarts the flow's idle time. */
    void claim(NodeId owner, FlowRecord reported, SelectionModel selection, Setup setup) {
        Flow flow = findReplica(owner, PeerFlows.key(reported));
        if (flow == null || !resolveTarget(flow, selection)) {
            return;
        }
        switch (state.confirm(flow, new Flow.Status(State.ESTABLISHED, 0), setup)) {
            case REPLY_TAKEN, DUPLICATE -> state.remove(flow);
            default -> {}
        }
    }

    /** Looks up a flow's target and stores its index in the flow. Returns false if this node has no such target. */
    static boolean resolveTarget(Flow flow, SelectionModel selection) {
        return selection
                .target(flow.address, flow.port)
                .map(index -> {
                    flow.target = index;
                    return true;
                })
                .orElse(false);
    }
}
