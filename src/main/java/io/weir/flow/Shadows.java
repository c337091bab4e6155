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
     * Stores replicas of a peer's flows. This node may already have an entry with the same addresses and ports as one
     * of the flows. The first rule that matches then applies:
     * <ol>
     * <li>The entry has a different target or TCP sequence offset. It is another connection, and the newer connection
     *     is kept.
     * <li>The entry is a replica. It is replaced, even if it belongs to another peer.
     * <li>This node's last packet of the flow is under two seconds old, or is newer than the peer's last packet. This
     *     node keeps forwarding the flow.
     * <li>The peer reports the flow as open, but here it is closing (full NAT) or the client has closed it (DSR). This
     *     node keeps forwarding the flow.
     * <li>In all other cases, the peer takes the flow over, and this node's entry becomes a replica.
     * </ol>
     */
    Result put(NodeId owner, List<FlowRecord> flows);

    /** Removes the replicas of these flows. Replicas that belong to a different peer are left alone. */
    void remove(NodeId owner, List<FlowRecord> flows);

    /**
     * Reassigns replicas from one peer to another peer that forwards the same flows. A replica is left alone if it does
     * not belong to {@code from}, or if its target or TCP sequence offset differs.
     */
    void handOver(NodeId from, NodeId to, List<FlowRecord> flows);

    /**
     * Removes each of this peer's replicas for which {@code gone} returns true, and returns their number. Scans the
     * whole table. The predicate may call {@link #handOver}, but only for replicas that the scan has already visited.
     */
    long removeIf(NodeId owner, Predicate<FlowRecord> gone);

    /**
     * Takes over flows of a peer that is gone: each replica that matches {@code isOwn} becomes this node's own flow.
     * The flow's idle timeout starts anew, and the flow is reported as opened. If this node already has the flow, the
     * replica is just removed. Returns the number of flows that were taken over.
     */
    long claim(NodeId owner, Predicate<FlowRecord> isOwn);

    /** Removes all replicated flows of a peer that will not return, and returns their number. */
    long forget(NodeId owner);

    /** Returns the peers whose flows this table holds, even if an earlier process stored those flows. */
    Set<NodeId> owners();

    /**
     * Returns the id of the peer's flow table, from which the replicas came. The id is stored by {@link #noteTable},
     * and survives a restart. Returns empty if no id was stored.
     */
    OptionalLong table(NodeId owner);

    /** Records the id of a peer's flow table. Call this before storing the peer's first replicated flow. */
    void noteTable(NodeId owner, long table);

    /** Returns the number of flows that are replicated from this peer. */
    long count(NodeId owner);

    /** Returns the number of flows that are replicated from all peers. */
    long size();

    long capacity();

    /**
     * The result of {@link #put}.
     *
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
