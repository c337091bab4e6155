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
     * Synchronizes target states and connections with all peers, and waits up to {@link SyncResult#PATIENCE} for the
     * result. Nodes also synchronize automatically, with one peer every {@code :push-pull-interval-ms}.
     *
     * <p>Throws RefusedException (NOT_NOW) if there is no cluster, or if a reachable peer does not join the cluster in
     * time.
     */
    SyncResult synchronise();

    /**
     * Sets a target's health, circuit or drain state on all nodes, including this one. If several calls set a
     * target's health, the latest wins. A drained target stays drained until it is explicitly undrained.
     *
     * <p>Throws RefusedException (NOT_NOW) in these cases:
     *
     * <ul>
     *   <li>There is no cluster.
     *   <li>The cluster does not share this kind of state.
     *   <li>The target is unknown to this node, which already stores the states of too many unknown targets.
     * </ul>
     */
    void broadcast(Decision decision);

    /**
     * Makes all running nodes forget a former member, which clears the {@code peer_dead} alert.
     *
     * @throws RefusedException NOT_NOW unless the member is dead or has left; UNSUPPORTED if not implemented
     */
    default void forget(NodeId node) {
        throw new RefusedException(
                RefusedException.Reason.UNSUPPORTED, getClass().getName() + " does not implement forget");
    }

    /** Subscribes to membership changes of other nodes. */
    Subscription<MemberNotice> subscribe(int capacity);
}
