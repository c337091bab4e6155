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
     * Stores replicas of a peer's flows. A stored flow may have the same addresses and ports as an incoming flow. If
     * their targets or TCP sequence offsets differ, they are different connections, and the newer one is kept.
     *
     * <p>Otherwise they are the same connection. A stored replica is then replaced, even if it came from another peer.
     * A flow that this node forwards itself is kept if its last packet is under two seconds old, or is newer than the
     * peer's last packet. In all other cases, this node's flow becomes a replica of the peer's flow.
     *
     * <p>This node also keeps its flow if the peer has missed the close and still reports the connection as open. This
     * applies to a closing full NAT flow, and to a DSR flow that the client has closed.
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
     * Removes the replicas of the peer {@code owner} that match {@code gone}, and returns their number. This scans the
     * whole table. The predicate may call {@link #handOver} during the scan, but only for replicas that it has seen.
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
