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

    Cluster NONE = new NoCluster();

    /** Returns the current state of the cluster without blocking. */
    ClusterStatus status();

    /** Describes what this node must still receive from its peers before it is ready; empty if nothing is missing. */
    default Optional<String> behind() {
        return status().behind();
    }

    /**
     * Returns a node's configured ID, or else its host name. If two nodes have the same host name, the node's generated
     * ID is appended in parentheses.
     */
    default String nameOf(NodeId node) {
        return node.name();
    }

    default boolean isRunning() {
        return status().state() == ClusterStatus.State.RUNNING;
    }

    /** The IDs of all members, including this node and members that are suspected to be dead. */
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
        return hasState(node, ClusterNode.State.ALIVE);
    }

    /** Whether the node has stopped answering, but has not been declared dead yet. */
    default boolean isSuspected(NodeId node) {
        return hasState(node, ClusterNode.State.SUSPECTED);
    }

    default boolean isDead(NodeId node) {
        return hasState(node, ClusterNode.State.DEAD);
    }

    private boolean hasState(NodeId node, ClusterNode.State state) {
        return status().find(node).map(ClusterNode::state).filter(state::equals).isPresent();
    }

    /**
     * Synchronizes with all peers now. The timeout is {@link SyncResult#PATIENCE}.
     *
     * @throws RefusedException if there is no cluster, or a peer is too slow to join
     */
    SyncResult synchronise();

    /**
     * Sets a target's state, such as its health or a drain, on all nodes. A newer health state replaces an older one. A
     * drain lasts until the target is explicitly undrained.
     *
     * @throws RefusedException if there is no cluster, or it cannot share this state
     */
    void broadcast(Decision decision);

    /**
     * Makes the cluster forget a former member. This clears the {@code peer_dead} alert.
     *
     * @throws RefusedException if the node is not a former member
     */
    default void forget(NodeId node) {
        throw new RefusedException(
                RefusedException.Reason.UNSUPPORTED, getClass().getName() + " does not implement forget");
    }

    /** Subscribes to membership changes of other nodes. */
    Subscription<MemberNotice> subscribe(int capacity);
}
