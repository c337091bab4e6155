package io.weir.api;

import io.weir.flow.ReplicationStatus;
import io.weir.model.NodeId;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The cluster as this node sees it.
 *
 * @param nodes current and recent members, including this node
 * @param insecure whether other hosts can connect without a key
 * @param keys the number of encryption keys
 * @param behind describes what this node must still receive from its peers before it is ready
 * @param trouble the reason why this node could not join the cluster
 * @param facts the replication status of target states
 * @param promoted the number of connections taken over from peers
 * @param refused counts of rejected peer traffic, by reason
 */
public record ClusterStatus(
        State state,
        Optional<NodeId> node,
        List<ClusterNode> nodes,
        List<String> seeds,
        boolean insecure,
        int keys,
        Optional<String> behind,
        Optional<String> trouble,
        FactStatus facts,
        ReplicationStatus flows,
        long promoted,
        Map<String, Long> refused,
        Set<NodeId> withoutForwardSecrecy) {

    public enum State {
        /** Clustering is not enabled in the settings. */
        DISABLED,
        RUNNING,
        /** This node did not join, because its name is already taken. */
        STOOD_BACK
    }

    static final ClusterStatus DISABLED = new ClusterStatus(
            State.DISABLED,
            Optional.empty(),
            List.of(),
            List.of(),
            false,
            0,
            Optional.empty(),
            Optional.empty(),
            FactStatus.NONE,
            ReplicationStatus.NONE,
            0,
            Map.of(),
            Set.of());

    public ClusterStatus(
            State state,
            Optional<NodeId> node,
            List<ClusterNode> nodes,
            List<String> seeds,
            boolean insecure,
            int keys,
            Optional<String> behind,
            Optional<String> trouble,
            FactStatus facts,
            ReplicationStatus flows,
            long promoted,
            Map<String, Long> refused) {
        this(state, node, nodes, seeds, insecure, keys, behind, trouble, facts, flows, promoted, refused, Set.of());
    }

    public ClusterStatus {
        nodes = List.copyOf(nodes);
        seeds = List.copyOf(seeds);
        refused = Collections.unmodifiableMap(new TreeMap<>(refused));
        withoutForwardSecrecy = Collections.unmodifiableSet(new TreeSet<>(withoutForwardSecrecy));
    }

    public Optional<ClusterNode> find(NodeId id) {
        return nodes.stream().filter(member -> member.node().equals(id)).findFirst();
    }

    /** The number of members, including this node. */
    public int size() {
        return Math.toIntExact(
                nodes.stream().filter(member -> member.state().isPresent()).count());
    }

    /** Whether this node has received all target states and connections of the given live peer. */
    public boolean isInSync(NodeId peer) {
        return !facts.undrawn().contains(peer) && flows.isInSync(peer);
    }

    /** Whether this node has received all target states and connections of all peers. */
    public boolean isInSync() {
        return nodes.stream()
                .filter(member -> !node.equals(Optional.of(member.node()))
                        && member.state().isPresent())
                .allMatch(member -> isInSync(member.node()));
    }
}
