package io.weir.flow;

import io.weir.model.NodeId;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Stores other nodes' flows in the kernel, ready for a failover. This node takes over a flow when a packet for it
 * arrives, or through {@link #claim}. Replicas never expire, and survive a process restart. Not thread-safe.
 */
public interface Replicas {

    /**
     * Stores replicas of a peer's flows. If this node also owns one of the flows, resolve_ownership() in
     * bpf/order/ownership.h picks the owner: usually the node that saw a packet last.
     */
    Result put(NodeId owner, List<FlowRecord> flows);

    /** Removes the replicas of these flows. Skips any replica that does not belong to {@code owner}. */
    void remove(NodeId owner, List<FlowRecord> flows);

    /**
     * Transfers the replicas of these flows from one peer to another. Skips a replica if {@code from} does not own it,
     * or if its target or TCP sequence offset differs from the given flow's.
     */
    void handOver(NodeId from, NodeId to, List<FlowRecord> flows);

    /**
     * Removes a peer's matching flows, and returns how many. The filter runs during a scan of the table. The filter may
     * call {@link #handOver}, but only for flows that the scan has already visited.
     */
    long removeIf(NodeId owner, Predicate<FlowRecord> filter);

    /**
     * Takes over a departed peer's flows that match {@code isOwn}, and returns how many. Each flow gets a fresh idle
     * timeout and is reported as opened.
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
     * The result of storing replicas of a peer's flows.
     *
     * @param stored how many flows were stored
     * @param kept the flows that the peer claims, but that this node continues to own
     * @param refused the flows that did not fit
     * @param unknown the stored flows with an unknown target or proxy
     */
    record Result(int stored, List<FlowRecord> kept, List<FlowRecord> refused, List<FlowRecord> unknown) {

        public Result {
            kept = List.copyOf(kept);
            refused = List.copyOf(refused);
            unknown = List.copyOf(unknown);
        }
    }
}
