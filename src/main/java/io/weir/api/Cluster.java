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
 * The cluster that this node belongs to, as configured by {@code :cluster}. A node without a cluster reports the state
 * DISABLED.
 */
public interface Cluster {

    /** The implementation for a node that is not in a cluster. */
    Cluster NONE = new NoCluster();

    /** The present state. Does not block. */
    ClusterStatus status();

    /** Describes the state that this node must still receive from peers before it is ready; empty if there is none. */
    default Optional<String> behind() {
        return status().behind();
    }

    /** A node's display name: its ID, or its host name if the ID is generated (with the ID if that is ambiguous). */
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

    /** Whether the node responds to its peers. Always true for this node. */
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
     * Exchanges shared target state and compares connections with all peers now. Waits until all live peers agree or
     * {@link SyncResult#PATIENCE} has passed. The same exchange runs in the background with one peer every {@code
     * :push-pull-interval-ms}. Refused with NOT_NOW without a cluster.
     */
    SyncResult synchronise();

    /**
     * Declares a target's state on all nodes, including this one. For health the latest declaration wins; a drain lasts
     * until it is undone. Refused with NOT_NOW without a cluster, if this kind of state is not shared, or if this node
     * already stores too many facts about targets that it does not have.
     */
    void broadcast(Decision decision);

    /**
     * Removes a dead or departed node from the member lists of this node and its running peers, which clears {@code
     * peer_dead}. Refused with NOT_NOW for any other node. The default implementation refuses with UNSUPPORTED.
     */
    default void forget(NodeId node) {
        throw new RefusedException(
                RefusedException.Reason.UNSUPPORTED, getClass().getName() + " does not implement forget");
    }

    /** Subscribes to membership changes of other nodes. */
    Subscription<MemberNotice> subscribe(int capacity);
}
