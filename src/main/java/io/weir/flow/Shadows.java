package io.weir.flow;

import io.weir.model.NodeId;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The shadows in this node's kernel: replicated flows of peers. Each has one owner and no timeout. It stays until it is
 * removed, or becomes this node's own flow through a packet or a claim. Shadows outlive the process. Called by one
 * thread.
 */
public interface Shadows {

    /**
     * Stores flows of a peer as shadows. Two flows with the same addresses and ports but different targets or splices
     * are different connections, and the one that was confirmed later wins.
     *
     * <p>Otherwise an existing shadow is replaced, even if another peer owns it. A flow that this node owns itself
     * is kept if its idle time is less than the record's, or less than two seconds. If not, this node gives it up, and
     * it becomes the peer's shadow.
     */
    Result put(NodeId owner, List<FlowRecord> flows);

    /** Removes the given shadows if this owner has them; ignores all others. */
    void remove(NodeId owner, List<FlowRecord> flows);

    /**
     * Changes the owner of shadows to another node that forwards the same flows. Ignores flows that {@code from} does
     * not own here or that have another target or splice.
     */
    void handOver(NodeId from, NodeId to, List<FlowRecord> flows);

    /**
     * Removes this owner's shadows that match. Walks over all shadows. The predicate may call {@link #handOver} for
     * shadows that it has seen.
     *
     * @return the number of removed shadows
     */
    long removeIf(NodeId owner, Predicate<FlowRecord> gone);

    /**
     * Turns matching shadows of this owner into this node's own flows, because the owner is gone. Each starts with its
     * full timeout and causes an opened event. If this node already owns the flow, only the shadow is removed.
     *
     * @return number of flows that this node took over
     */
    long claim(NodeId owner, Predicate<FlowRecord> mine);

    /**
     * Drops all shadows of an owner that will not return.
     *
     * @return number of dropped shadows
     */
    long forget(NodeId owner);

    /** All owners of shadows, including shadows stored by an earlier process. */
    Set<NodeId> owners();

    /**
     * The {@link OwnFlows#table} id that the owner's shadows belong to, as last set by {@link #noteTable}, possibly in
     * an earlier process. Empty if it was never set.
     */
    OptionalLong table(NodeId owner);

    /** Records the owner's table id. Must be called before the owner's first shadow is stored. */
    void noteTable(NodeId owner, long table);

    /** Number of this owner's shadows. */
    long count(NodeId owner);

    /** Number of all shadows. */
    long size();

    /** The maximum number of shadows. */
    long capacity();

    /**
     * The result of {@link #put}.
     *
     * @param stored the number of flows that are now the peer's shadows, including those that this node gave up
     * @param kept the flows that this node keeps as its own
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
