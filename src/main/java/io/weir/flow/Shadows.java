package io.weir.flow;

import io.weir.model.NodeId;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Port: the flows of peers that this node's kernel holds ready. Each shadow has one owner and no timeout: it stays until
 * it is removed, promoted by a packet, or claimed. Shadows outlive the process. Called by one thread.
 */
public interface Shadows {

    /**
     * Puts flows of a peer. Two flows with the same client port and different targets or splices are different connections; the
     * one that was confirmed later wins.
     *
     * <p>An existing shadow is replaced, even if another peer owns it, unless it is such a later connection. A flow
     * that this node carries itself is kept if it is such a later connection or had a more recent packet: when its idle
     * time is less than the record's, or less than two seconds. Otherwise this node gives it up, and it becomes the
     * peer's shadow.
     */
    Result put(NodeId owner, List<FlowRecord> flows);

    /** Removes the given shadows if this owner has them; ignores all others. */
    void remove(NodeId owner, List<FlowRecord> flows);

    /**
     * Changes the owner of shadows to another node that carries the same flows. Ignores flows that {@code from} does
     * not own here or that have another target or splice.
     */
    void handOver(NodeId from, NodeId to, List<FlowRecord> flows);

    /**
     * Removes the shadows of this owner that match. Walks over all shadows; {@code gone} may {@link #handOver} those
     * that it has seen.
     *
     * @return number of removed shadows
     */
    long removeIf(NodeId owner, Predicate<FlowRecord> gone);

    /**
     * Turns matching shadows of this owner into this node's own flows, because the owner is gone. Each starts with its
     * full timeout and causes an opened event. If this node already carries the flow, only the shadow is removed.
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

    /** All owners of shadows, including those that an earlier process put. */
    Set<NodeId> owners();

    /**
     * The owner's flow table that its shadows belong to, as last set by {@link #noteTable}, possibly in an earlier
     * process. See {@link OwnFlows#table}. Empty if it was never set.
     */
    OptionalLong table(NodeId owner);

    /** Must be called before the owner's first shadow is put. */
    void noteTable(NodeId owner, long table);

    /** Number of this owner's shadows. */
    long count(NodeId owner);

    /** Number of all shadows. */
    long size();

    /** The largest number of shadows. */
    long capacity();

    /**
     * The result of {@link #put}.
     *
     * @param stored number of flows that are the peer's shadows now, including those that this node gave up
     * @param kept flows that stay this node's own
     * @param refused flows for which there was no room
     * @param unknown stored flows whose target or proxy is not configured here
     */
    record Result(int stored, List<FlowRecord> kept, List<FlowRecord> refused, List<FlowRecord> unknown) {

        public Result {
            kept = List.copyOf(kept);
            refused = List.copyOf(refused);
            unknown = List.copyOf(unknown);
        }
    }
}
