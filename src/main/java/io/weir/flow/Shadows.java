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
     * Stores replicas of a peer's flows. If a stored flow has the same addresses and ports but a different target or
     * TCP sequence offset, the two are different connections, and the one that was established later wins.
     *
     * <p>For the same connection, an existing replica is replaced, even if it came from another peer. If this node
     * forwards the connection itself, it keeps its flow if the flow has been idle for less than two seconds, or for
     * less time than the peer's. Otherwise this node's flow becomes a replica of the peer's.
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
     * Scans all replicas, and removes those of this peer that match the predicate. The predicate may call {@link
     * #handOver} for replicas that it has already seen. Returns the number of removed replicas.
     */
    long removeIf(NodeId owner, Predicate<FlowRecord> gone);

    /**
     * Takes over the matching flows of a peer that is gone, by turning their replicas into this node's own flows. Each
     * flow starts with its full timeout and causes an open event. If this node already has the flow, the replica is
     * just removed. Returns the number of flows that were taken over.
     */
    long claim(NodeId owner, Predicate<FlowRecord> isOwn);

    /** Removes all replicated flows of a peer that will not return, and returns their number. */
    long forget(NodeId owner);

    /** Returns all peers that have replicated flows here, including flows stored before this process started. */
    Set<NodeId> owners();

    /**
     * Returns the peer's flow table id, as recorded by {@link #noteTable}. The id identifies the table that the
     * replicas came from, and survives a restart. Returns empty if no id was recorded.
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
     * @param stored the number of flows that were stored as replicas, including flows that this node gave up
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
