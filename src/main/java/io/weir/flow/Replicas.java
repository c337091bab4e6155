package io.weir.flow;

import io.weir.model.NodeId;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The kernel table of replicas of the peers' flows. It survives a restart of the process. Use it from one
 * thread only. A replica never times out. It belongs to a peer until this node takes the flow over, either by receiving
 * one of the flow's packets or by calling {@link #claim}.
 */
public interface Replicas {

    /**
     * Stores replicas of a peer's flows. If a flow's addresses and ports are already in the table, the first
     * matching rule applies:
     * <ol>
     * <li>The target or the TCP sequence offset differs: these are two connections, and the newer one wins.
     * <li>The existing entry is a replica, from any peer: it is replaced.
     * <li>This node saw a packet in the last two seconds, or more recently than the peer: it keeps the flow.
     * <li>The flow is closing here but open on the peer: this node keeps the flow. This rule covers only full NAT
     *     flows, and DSR flows that the client has closed.
     * <li>Otherwise, the peer takes the flow over, and the existing entry becomes a replica.
     * </ol>
     */
    Result put(NodeId owner, List<FlowRecord> flows);

    /** Removes the replicas of these flows. Skips any replica that does not belong to {@code owner}. */
    void remove(NodeId owner, List<FlowRecord> flows);

    /**
     * Transfers the replicas of these flows from one owning peer to another. A replica is transferred only if it
     * belongs to the peer {@code from}, and has the same target and TCP sequence offset as the given flow.
     */
    void handOver(NodeId from, NodeId to, List<FlowRecord> flows);

    /**
     * Removes a peer's replicated flows that match the predicate, and returns how many. Scans the whole table. The
     * predicate may call {@link #handOver}, but only for flows that it has already been given.
     */
    long removeIf(NodeId owner, Predicate<FlowRecord> filter);

    /**
     * Takes over a departed peer's flows that match {@code isOwn}, and returns how many. Each replica becomes a local
     * flow, which gets a fresh idle timeout and is reported as opened. Replicas that duplicate a local flow are removed
     * instead.
     */
    long claim(NodeId owner, Predicate<FlowRecord> isOwn);

    /** Removes all replicated flows of a peer that will not return, and returns their number. */
    default long removeAll(NodeId owner) {
        return removeIf(owner, _ -> true);
    }

    /** Returns the peers that have flows in this table, including flows stored before this node restarted. */
    Set<NodeId> owners();

    /** Returns the recorded id of a peer's flow table, if any. The id survives a restart. */
    OptionalLong tableId(NodeId owner);

    /** Records the id of a peer's flow table. Call this before storing the peer's first replicated flow. */
    void setTableId(NodeId owner, long tableId);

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
