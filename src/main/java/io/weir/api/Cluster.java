package io.weir.api;

import io.weir.engine.Notice.MemberNotice;
import io.weir.engine.RefusedException;
import io.weir.model.NodeId;
import io.weir.model.Subscription;
import io.weir.policy.Decision;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * The cluster that this node belongs to. {@code :cluster} of the settings starts it. A node without a cluster answers too, with
 * the state DISABLED.
 */
public interface Cluster {

    /** For a node without a cluster. */
    Cluster NONE = new NoCluster();

    /** The present state. Does not block. */
    ClusterStatus status();

    /** What this node must still receive from peers before it is ready. Empty: nothing. */
    default Optional<String> behind() {
        return status().behind();
    }

    /** What people call a node: its host name if its id is generated, with the id beside it if two are alike; else its id. */
    default String nameOf(NodeId node) {
        return node.name();
    }

    /** Whether this node takes part in a cluster. */
    default boolean isRunning() {
        return status().state() == ClusterStatus.State.RUNNING;
    }

    /** The names of all members, including this node and suspected ones. */
    default Set<NodeId> present() {
        Set<NodeId> present = new TreeSet<>();
        status().nodes().stream()
                .filter(node -> node.state().isPresent())
                .map(ClusterNode::node)
                .forEach(present::add);
        return present;
    }

    /** Whether the node answers. True for this node. */
    default boolean isAlive(NodeId node) {
        return is(node, ClusterNode.State.ALIVE);
    }

    /** Whether the node does not answer, but does not count as dead yet. */
    default boolean isSuspected(NodeId node) {
        return is(node, ClusterNode.State.SUSPECTED);
    }

    /** Whether the node counts as dead. */
    default boolean isDead(NodeId node) {
        return is(node, ClusterNode.State.DEAD);
    }

    private boolean is(NodeId node, ClusterNode.State state) {
        return status().find(node).map(ClusterNode::state).filter(state::equals).isPresent();
    }

    /**
     * Exchanges facts and compares connections with all peers now. Waits until all living peers agree or {@link
     * SyncResult#PATIENCE} has passed. Without this call, it happens with one peer each {@code :push-pull-interval-ms}. Refused
     * with NOT_NOW without a cluster.
     */
    SyncResult synchronise();

    /**
     * Declares a fact about a target on all nodes, including this one. The latest fact about health holds; a drain holds until it
     * is undone. Refused with NOT_NOW without a cluster, if facts of this kind are not shared, and if too many facts about
     * targets that are not configured here are known already.
     */
    void broadcast(Decision decision);

    /**
     * Removes a node that is dead or has left from the member lists of this node and its running peers, which clears {@code peer_dead}.
     * Refused with NOT_NOW for any other node. The default is for programs that implemented an earlier version of this interface:
     * it refuses with UNSUPPORTED.
     */
    default void forget(NodeId node) {
        throw new RefusedException(
                RefusedException.Reason.UNSUPPORTED, getClass().getName() + " does not implement forget");
    }

    /** Subscribes to changes of other nodes. */
    Subscription<MemberNotice> subscribe(int capacity);
}
