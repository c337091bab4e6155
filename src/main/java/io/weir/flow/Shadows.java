package io.weir.flow;

import io.weir.model.NodeId;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The kernel table of shadows, which are replicas of the peers' flows. Each replica belongs to one peer, its owner, and
 * has no timeout. A replica becomes this node's own flow when one of its packets arrives here, or through {@link
 * #claim}. The table survives a restart of the process. Only one thread may call these methods.
 */
public interface Shadows {

    /**
     * Stores replicas of a peer's flows. This node may already have a local entry with the same addresses and ports as
     * a peer's flow. The first matching rule then decides:
     * <ol>
     * <li>If the two differ in target or TCP sequence offset, they are different connections. The newer one is kept.
     * <li>If the local entry is a replica, it is replaced, even if it belongs to another peer.
     * <li>If this node saw a packet of the flow in the last two seconds, or later than the peer did, this node keeps
     *     forwarding the flow.
     * <li>If the flow is closing on this node but open on the peer, this node keeps forwarding the flow. This rule
     *     applies to full NAT flows, and to DSR flows that the client has closed.
     * <li>Otherwise, the peer takes the flow over, and the local entry becomes a replica.
     * </ol>
     */
    Result put(NodeId owner, List<FlowRecord> flows);

    /** A replica is removed only if it belongs to {@code owner}. */
    void remove(NodeId owner, List<FlowRecord> flows);

    /**
     * Reassigns replicas from one peer to another peer that forwards the same flows. A replica is left alone if it does
     * not belong to {@code from}, or if its target or TCP sequence offset differs.
     */
    void handOver(NodeId from, NodeId to, List<FlowRecord> flows);

    /**
     * Scans the whole table, removes the matching replicas of {@code owner}, and returns their number. The predicate
     * may call {@link #handOver}, but only for replicas that the scan has already visited.
     */
    long removeIf(NodeId owner, Predicate<FlowRecord> gone);

    /**
     * Takes over flows of a peer that is gone: each replica that matches {@code isOwn} becomes this node's own flow.
     * The flow's idle timeout starts anew, and the flow is reported as opened. If this node already has the flow, the
     * replica is just removed. Returns the number of flows that were taken over.
     */
    long claim(NodeId owner, Predicate<FlowRecord> isOwn);

    /** Removes all replicated flows of a peer that will not return, and returns their number. */
    default long forget(NodeId owner) {
        return removeIf(owner, _ -> true);
    }

    /** Returns the peers that have flows in this table, including flows stored before this node restarted. */
    Set<NodeId> owners();

    /** Returns the recorded id of a peer's flow table, if any. The id survives a restart. */
    OptionalLong table(NodeId owner);

    /** Records the id of a peer's flow table. Call this before storing the peer's first replicated flow. */
    void noteTable(NodeId owner, long table);

    long count(NodeId owner);

    long size();

    long capacity();

    /**
     * @param stored the number of flows now stored as replicas, including local flows that the peer has taken over
     * @param kept the flows that were not stored, because this node keeps forwarding them itself
     * @param refused the flows that did not fit into the table
     * @param unknown the stored flows whose target or proxy is not configured here
     */
    record Result(int stored, List<FlowRecord> kept, List<FlowRecord> refused, List<FlowRecord> unknown) {

        public Result {
            kept = List.copyOf(kept);
            refused = List.copyOf(refused);
            unknown = List.copyOf(unknown);
        }
    }
}
